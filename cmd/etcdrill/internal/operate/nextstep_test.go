package operate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/engine"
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

func TestScreenWithoutAPlanLeadsWithTheNextStep(t *testing.T) {
	findings := []diagnosis.Finding{
		{Urgency: diagnosis.Now, What: "etcd has no quorum", Fix: []lab.Advice{diagnosis.Recover()}},
		{Urgency: diagnosis.Now, Host: "m1", What: "its disk is full", Detail: "{Raw:struct}", Fix: []lab.Advice{lab.Script("df -h")}},
	}
	long := append(slices.Clone(findings), diagnosis.Finding{Urgency: diagnosis.Soon, What: strings.Repeat("a certificate expires ", 99)})
	save := lab.Comments("save it")
	volatile := diagnosis.Finding{Urgency: diagnosis.Now, Host: "m3", What: "don't stop it", Fix: save, Remedy: diagnosis.Remedy{Before: save}}
	saveFirst := append([]diagnosis.Finding{volatile}, findings...)
	const title = "etcdrill has no repair for this, and changes nothing. "
	const again = "Next: once that is dealt with, run etcdrill recover --lab x"
	quoting := errors.New("m2 says:\n  etcdrill resume")
	advising := lab.Failf("no data:\n  %s", lab.Etcdrill("snapshot", "list"))

	for _, c := range []struct {
		findings  []diagnosis.Finding
		refused   error
		lead, end string
	}{
		{findings: findings, lead: "What is wrong", end: "m1: its disk is full df -h " + title + again},
		{findings: findings, refused: quoting, lead: title + "m2 says: etcdrill resume", end: "df -h " + again},
		{findings: findings, refused: advising, lead: title + "no data: etcdrill snapshot list --lab x", end: "df -h"},
		{findings: saveFirst, refused: advising, lead: "What is wrong - m3: don't stop it # save it", end: "etcdrill snapshot list --lab x"},
		{findings: long, lead: "What is wrong", end: "Cause: m1: its disk is full Next: for m1 df -h Then: look again etcdrill recover --lab x"},
		{findings: long, refused: quoting, lead: title + "m2 says:", end: "etcdrill resume " + again},
		{findings: long, refused: advising, lead: title + "no data:", end: "no data: etcdrill snapshot list --lab x"},
	} {
		a := typeCommand(t, "recover --lab x --lose-writes --confirm abcdef")
		var out strings.Builder
		assessment := &incident.Assessment{Verdict: lab.Fail, Findings: c.findings, Refused: c.refused}
		if c.refused != nil {
			assessment.Refusal = c.refused.Error()
		}
		screen{commands: a, cmd: a.Command, labName: "x"}.write(&out, assessment)
		got := strings.Join(strings.Fields(out.String()), " ")
		if !strings.HasPrefix(got, c.lead) || !strings.HasSuffix(got, c.end) || strings.Contains(got, "Raw") {
			t.Errorf("want the lead %q and the end %q, got:%s", c.lead, c.end, &out)
		}
	}
}

func TestAdviceHasTheTypedFlagsButNoPassword(t *testing.T) {
	a := typeCommand(t, "doctor --endpoints a:1,b:1 --cacert ca.crt --user root:secret")
	save := lab.Etcdrill("snapshot", "save")
	const aimed = "etcdrill snapshot save --endpoints a:1,b:1 --cacert ca.crt --user root"
	advised := lab.Failf("%s", save)
	for want, err := range map[string]error{
		"`etcdrill snapshot save` " + aimed: lab.Errorf("%w %s", errors.New("`etcdrill snapshot save`"), save),
		"m1: " + aimed + "\n" + aimed:       fmt.Errorf("m1: %w", errors.Join(advised, advised)),
		"etcdrill doctor --inventory FILE":  lab.Errorf("%s", lab.Etcdrill("doctor", "--inventory", "FILE")),
		"etcdrill history '/a reboot'":      lab.Errorf("%s", lab.OnHost("etcdrill", "history", "/a\nreboot")),
		"etcdrill recover":                  lab.Errorf("%s", diagnosis.Recover()),
	} {
		if got := a.Wording(a.Command).OfError(err); got != want {
			t.Errorf("want %q, got %q", want, got)
		}
	}

	var said strings.Builder
	a.Err = &said
	note := lab.Messagef("%s", save)
	a.Tell(lab.Event{Kind: lab.EventNote, Text: note.String(), Message: &note})
	if plan := a.Wording(a.Command).OfPlan(note.String(), []lab.Message{note}); plan != aimed || said.String() != aimed+"\n" {
		t.Errorf("a plan has %q, and a note %q", plan, &said)
	}
}

func TestTheStepsOfAWarningKeepTheirLastCommand(t *testing.T) {
	f := diagnosis.Finding{Urgency: diagnosis.Soon, Fix: []lab.Advice{lab.Comment("stop it, and then:"), diagnosis.Recover()}}
	if got := listFix(f); len(got) != 2 {
		t.Errorf("a warning has %s", got)
	}
	f.Urgency = diagnosis.Now
	if got := listFix(f); len(got) != 1 {
		t.Errorf("an urgent finding has %s", got)
	}
}
