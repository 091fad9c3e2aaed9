package operate

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

// typeCommand parses a command line, and runs nothing.
func typeCommand(t *testing.T, line string) commands {
	t.Helper()
	a := commands{&cli.App{Root: &cobra.Command{Use: "etcdrill"}, Args: strings.Fields(line), Parts: engine.NewParts()}}
	Add(a.App, a.Root)
	cmd, flags, err := a.Root.Find(a.Args)
	if err := errors.Join(err, cmd.ParseFlags(flags)); err != nil {
		t.Fatal(err)
	}
	a.Command = cmd
	return a
}

func TestScreenWithoutAPlanEndsWithCauseAndCommand(t *testing.T) {
	findings := []diagnosis.Finding{
		{Urgency: diagnosis.Now, What: "etcd has no quorum", Fix: []string{diagnosis.Recover}},
		{Urgency: diagnosis.Now, Host: "m1", What: "its disk is full", Detail: "{Raw:struct}", Fix: []string{"df -h"}},
		{Urgency: diagnosis.Soon, What: "a certificate expires"},
	}
	for refusal, want := range map[string]string{
		"":                                   "Cause: m1: its disk is full Next: for m1 df -h Then: look again etcdrill recover --lab x",
		"m2 can't be read":                   "m2 can't be read Next: once that is dealt with, run etcdrill recover --lab x",
		"no data:\n  etcdrill snapshot list": "no data: etcdrill snapshot list --lab x",
	} {
		a := typeCommand(t, "recover --lab x --lose-writes --confirm abcdef")
		var out strings.Builder
		assessment := &incident.Assessment{Diagnosis: diagnosis.Diagnosis{Verdict: lab.Fail, Findings: findings}, Refusal: refusal}
		screen{commands: a, cmd: a.Command, labName: "x"}.write(&out, assessment)
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.HasSuffix(got, want) || strings.Contains(got, "Raw") {
			t.Errorf("want the end %q, got:%s", want, &out)
		}
	}
}

func TestAdviceHasTheTypedFlagsButNoPassword(t *testing.T) {
	a := typeCommand(t, "doctor --endpoints a:1,b:1 --cacert ca.crt --user root:secret")
	for line, added := range map[string]string{
		"etcdrill snapshot save":           " --endpoints a:1,b:1 --cacert ca.crt --user root",
		"etcdrill doctor --inventory FILE": "",
		"etcdrill history /var/lib/etcd":   "",
		"etcdrill recover":                 "",
		"systemctl start etcd":             "",
	} {
		if got := a.OnTarget(line); got != line+added {
			t.Errorf("want %q, got %q", line+added, got)
		}
	}
}
