package datadir

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
)

// A job is work on files that etcdrill's binary does on the host that has them. Its arguments are JSON on the command line,
// so that reports show them. Its result is gob, and appears in no report.

// JobWord is the first argument with which the binary does a job. Change its number when a job changes: a kept lab has the
// binary that made it.
const JobWord = "__files-1"

type job[R any] interface {
	name() string
	do(ctx context.Context) (R, error)
}

type reply[R any] struct {
	Result R
	Err    *jobError
}

// jobError is an error that has crossed processes. Cause is the text of one of the errors that callers test for.
type jobError struct{ Text, Cause string }

func (e *jobError) Error() string        { return e.Text }
func (e *jobError) Is(target error) bool { return e.Cause != "" && e.Cause == target.Error() }

func newJobError(err error) *jobError {
	if err == nil {
		return nil
	}
	for _, cause := range []error{ErrUnread, ErrDamagedWAL, ErrDoesNotStart} {
		if errors.Is(err, cause) {
			return &jobError{Text: err.Error(), Cause: cause.Error()}
		}
	}
	return &jobError{Text: err.Error()}
}

// DoJob is the main function after JobWord.
func DoJob(args []string) int {
	jobs := map[string]func(arguments string) error{
		readLogJob{}.name():  answer[readLogJob],
		survivorJob{}.name(): answer[survivorJob],
		summaryJob{}.name():  answer[summaryJob],
		prepareJob{}.name():  answer[prepareJob],
		digestJob{}.name():   answer[digestJob],
		sumJob{}.name():      answer[sumJob],
		sendJob{}.name():     answer[sendJob],
		receiveJob{}.name():  answer[receiveJob],
	}
	if len(args) != 2 || jobs[args[0]] == nil {
		fmt.Fprintln(os.Stderr, "expected a job and its arguments")
		return 2
	}
	if err := jobs[args[0]](args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func answer[J job[R], R any](arguments string) error {
	var j J
	if err := json.Unmarshal([]byte(arguments), &j); err != nil {
		return err
	}
	result, err := j.do(context.Background())
	return gob.NewEncoder(os.Stdout).Encode(reply[R]{Result: result, Err: newJobError(err)})
}

// runFunc runs a command on one host.
type runFunc func(context.Context, lab.Cmd) (lab.Output, error)

// callJob returns a *jobError if the job has failed, and a *lab.ExitError if the binary could not do it.
func callJob[R any](ctx context.Context, run runFunc, binary string, j job[R]) (result R, err error) {
	arguments, err := json.Marshal(j)
	if err != nil {
		return result, err
	}
	var printed bytes.Buffer
	cmd := lab.Cmd{Dir: "/", Argv: []string{binary, JobWord, j.name(), string(arguments)}, Stdout: &printed}
	if private, ok := j.(interface{ input() io.Reader }); ok {
		cmd.Stdin = private.input()
	}
	if _, err := run(ctx, cmd); err != nil {
		return result, err
	}

	var r reply[R]
	if err := gob.NewDecoder(&printed).Decode(&r); err != nil {
		return result, fmt.Errorf("the answer of %s: %w", binary, err)
	}
	if r.Err != nil {
		return result, r.Err
	}
	return r.Result, nil
}

func ownBinary(m *lab.Node) string { return path.Join(m.Etcd.Bin, "etcdrill") }

// mayLackJob tells that a host has no binary, or one that has exited: because it is too old, or by a panic.
func mayLackJob(err error) bool {
	if exit, ok := errors.AsType[*lab.ExitError](err); ok {
		return exit.Signal == ""
	}
	return errors.Is(err, os.ErrNotExist)
}

// lacksJobs tries a job that does nothing. Any other must not run again, because it may have done a part of its work.
func lacksJobs(ctx context.Context, m *lab.Node) bool {
	_, err := callJob(ctx, m.Host.Run, ownBinary(m), sumJob{File: os.DevNull})
	return mayLackJob(err)
}

// runJob does a job on a host that may be changed. A lab of an older release gets today's binary beside its own.
func runJob[R any](ctx context.Context, e *lab.Env, m *lab.Node, j job[R]) (R, error) {
	run := func(ctx context.Context, c lab.Cmd) (lab.Output, error) { return e.Run(ctx, m.Host, c) }
	result, err := callJob(ctx, run, ownBinary(m), j)

	if mayLackJob(err) && lacksJobs(ctx, m) {
		newer := ownBinary(m) + "-newer"
		if failed := uploadSelf(ctx, m, newer); failed != nil {
			return result, errors.Join(err, failed)
		}
		result, err = callJob(ctx, run, newer, j)
	}
	if _, ok := errors.AsType[*jobError](err); ok {
		err = fmt.Errorf("%s: %w", m.Name, err)
	}
	return result, err
}

func uploadSelf(ctx context.Context, m *lab.Node, to string) error {
	binary, err := release.FindEmbedded()
	if err != nil {
		return err
	}
	return lab.UploadFile(ctx, m.Host, to, 0o755, cmp.Or(os.Getenv("ETCDRILL_BINARY"), binary))
}
