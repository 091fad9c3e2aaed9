package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/operation"
)

// WordError writes a text that was made of an error for those who operate a cluster: with flags and commands that can be pasted,
// and without internals. --verbose and JSON keep those, and so do the commands for drills, whose subject they are.
func (a *App) WordError(cmd *cobra.Command, text string, err error) string {
	if !a.Verbose && a.Output != "json" && cmd.Annotations[worksDirectly] != "" {
		text = hideInternals(text, err, false)
	}
	return a.Retarget(Typeable(cmd, text, err))
}

// hideInternals replaces the parts of a text that come from errors of certain types, the outermost first.
func hideInternals(text string, err error, inPrecondition bool) string {
	plain := ""
	switch e := err.(type) {
	case nil:
		return text
	case *operation.PreconditionError:
		plain = e.Cause.Error()
		inPrecondition = true
	case *lab.Failure:
		if inPrecondition && e.Want != "" {
			plain = e.What + ": not as the plan expects"
		}
	case *etcd.LogError:
		plain = e.Cause.Error()
		if words, _, _ := strings.Cut(e.Last, "{"); words != "" { // etcd logs whole Go structs.
			plain += "; its log ends with: " + words
		}
	case interface{ GRPCStatus() *status.Status }:
		plain = describeStatus(e.GRPCStatus())
	}

	if plain != "" {
		text = strings.Replace(text, err.Error(), plain, 1)
	}
	for _, cause := range listCauses(err) {
		text = hideInternals(text, cause, inPrecondition)
	}
	return text
}

func describeStatus(s *status.Status) string {
	if s.Code() == codes.DeadlineExceeded {
		return "etcd gave no answer in time"
	}
	// gRPC quotes why it has no connection.
	if strings.Contains(s.Message(), `desc = "transport: `) {
		return "can't connect to etcd: " + etcd.RefusalText(s.Err())
	}
	return s.Message()
}

// listCauses returns the errors of which the text of an error is made. Some may be nil.
func listCauses(err error) []error {
	switch e := err.(type) {
	case *exit.Error:
		return append(slices.Clone(e.Quoted), e.Err)
	case interface{ Unwrap() []error }:
		return e.Unwrap()
	}
	return []error{errors.Unwrap(err)}
}

// OrAdvise gives a hint to a failure that has none. A wrong command line, or a plan that was not confirmed, needs none.
func OrAdvise(err error, hint string) error {
	judged, ok := errors.AsType[*exit.Error](err)
	if !ok {
		return &exit.Error{Code: exit.Trouble, Text: err.Error(), Hint: hint, Err: err}
	}
	if judged.Hint == "" && judged.Code != exit.Usage {
		judged.Hint = hint
	}
	return err
}
