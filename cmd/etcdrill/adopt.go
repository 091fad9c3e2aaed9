package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/term"
	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// adoption is what the command line says about a cluster that exists already.
// Its flags are the fields of lab.Adopt.
type adoption struct {
	adopt lab.Adopt
	cmd   *cobra.Command
}

func (a *adoption) flags(cmd *cobra.Command) {
	a.cmd = cmd
	drill.Defaults(&a.adopt)
	for _, f := range drill.Fields(&a.adopt) {
		name := strings.TrimSuffix("adopt-"+f.Key, "-name")
		doc := f.Doc
		if name == "adopt" {
			doc = "use the existing cluster of this `name` instead of a new one"
		}
		flag := cmd.Flags().VarPF(&fieldValue{Field: f}, name, "", doc)
		flag.DefValue = f.Default
		groupFlag(flag, adoptFlags)
	}
	cmd.Flags().StringVar(&a.adopt.Confirmed, "confirm", "", "allow faults on the adopted cluster of this `name` (default: read-only)")
	groupFlag(cmd.Flags().Lookup("confirm"), adoptFlags)
}

// spec makes a lab's spec that of the adopted cluster, when one is named.
func (a *adoption) spec(s *lab.Spec) error {
	if a.adopt.Name != "" {
		if s.Adopt != nil {
			return usage("--adopt %s: the drill adopts %q itself", a.adopt.Name, s.Adopt.Name)
		}
		adopt, fresh := a.adopt, lab.Spec{}
		drill.Defaults(&fresh)
		fresh.Adopt, fresh.Spares = &adopt, s.Spares
		if n := len(adopt.Hosts); n > 0 { // else it is found out
			fresh.Members = min(n, 9) // the others are workers
		}
		*s = fresh
	}
	switch given := a.cmd.Flags().Changed("confirm"); {
	case given && s.Adopt == nil:
		return usage("--confirm %s: no cluster is adopted", a.adopt.Confirmed).advise("name it by --adopt, or in the drill by `cluster: {adopt: {name: …}}`")
	case given && a.adopt.Confirmed == "":
		return usage("--confirm: expected the name of the adopted cluster")
	case given:
		s.Adopt.Confirmed = a.adopt.Confirmed
	}
	if s.Adopt == nil {
		return nil
	}
	if err := s.Adopt.Valid(); err != nil {
		return usage("%s", err)
	}
	return askPassword(s.Adopt)
}

// takeOver is the command that allows changes to a cluster that was adopted read-only; empty for any other
// lab.
func takeOver(c *lab.Cluster) string {
	adopted := c.Spec.Adopt
	if adopted == nil || !adopted.ReadOnly() {
		return ""
	}
	argv := []string{"etcdrill", "up", c.ID}
	for _, f := range drill.Fields(adopted) {
		if text := f.String(); !f.Empty() && text != f.Default {
			argv = append(argv, "--"+strings.TrimSuffix("adopt-"+f.Key, "-name"), text)
		}
	}
	if c.Spec.Spares > 0 {
		argv = append(argv, "--spares", strconv.Itoa(c.Spec.Spares))
	}
	return lab.Quote(append(argv, "--confirm", adopted.Name))
}

// askPassword reads the password of the user of an adopted cluster from the terminal, unless a
// file has it.
func askPassword(a *lab.Adopt) error {
	if a.User == "" || a.PasswordFile != "" || a.Password != "" {
		return nil
	}
	if !isTerminal(os.Stdin) {
		return usage("--adopt-user %s: there is no terminal to ask for the password", a.User).advise("--adopt-password-file FILE reads it from a file")
	}
	fmt.Fprintf(os.Stderr, "Password of %s on %s: ", a.User, a.Name)
	password, err := term.ReadPassword(os.Stdin.Fd())
	fmt.Fprintln(os.Stderr)
	a.Password = string(password)
	return err
}

func (a *adoption) of(ds []*lab.Drill) error {
	for _, d := range ds {
		if err := a.spec(&d.Cluster); err != nil {
			return err
		}
	}
	return nil
}

// refused is a usage error with all that is not done to the clusters that
// drills adopt.
func refused(ds []*lab.Drill) error {
	var errs []error
	for _, d := range ds {
		errs = append(errs, drill.CheckAdopted(d))
	}
	if err := errors.Join(errs...); err != nil {
		return usage("%s", err)
	}
	return nil
}
