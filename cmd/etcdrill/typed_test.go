package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// Messages name flags and commands. Words that are no flags of the command stay.
func TestTypeable(t *testing.T) {
	root := newCommands(io.Discard)
	keys := func(format string, args ...any) error { return lab.KeyErrorf(format, args...) }
	for _, c := range []struct {
		command string
		err     error
		want    string
	}{
		{"break crash", errors.New("give this one another name with `as`"), "give this one another name with `--as`"},
		{"break crash", errors.New("Heal it first (`heal: first`)"), "Heal it first (`etcdrill heal first`)"},
		{"break crash", cli.Judged("break crash", keys("{revived}: nothing restarts %s. The cluster needs `revive: true`", "m1")), "break crash: --revived: nothing restarts m1. The cluster needs `etcdrill up --revive`"},
		{"break fill", errors.New("such as `quota: 16MiB`"), "such as `etcdrill up --quota=16MiB`"},
		{"break encryption-key", errors.New("the cluster needs `kubernetes: {encrypt: true}`"), "the cluster needs `etcdrill up --encrypt`"},
		{"break wipe", keys("{revived} and {permanent}: in any words"), "--revived and --permanent: in any words"},
		{"break slow", errors.New("`clients` goes with `member`, not with `from` and `to`"), "`--clients` goes with `--member`, not with `--from` and `--to`"},
		{"check members", exit.Usagef("check members: %s", keys("{equal}, {differ}: expected one of them")), "check members: --equal, --differ: expected one of them"},
		{"check process", errors.Join(fmt.Errorf("m1: %w", keys("expected {running}, {log} or {no-flag}"))), "m1: expected --running, --log or no-flag"},
		{"restore", errors.New("`force` restores it. Use `grow`, `recover-quorum` or `etcdctl auth disable`"), "`--force` restores it. Use `etcdrill member grow`, `etcdrill recover-quorum` or `etcdctl auth disable`"},
		{"restore", keys("{file}: %s: expected force", "{store}"), "--file: {store}: expected force"},
		{"recover", errors.New("use `recover-quorum` with `member: m1`"), "use `etcdrill recover-quorum` with `--member=m1`"},
		{"validate", keys("d.yaml:3: `as`: expected {output}"), "d.yaml:3: `as`: expected output"},
	} {
		found, _, err := root.Find(strings.Fields(c.command))
		if err != nil {
			t.Fatal(err)
		}
		if got := cli.Typeable(found, c.err.Error(), c.err); got != c.want {
			t.Errorf("%s: %s\ngot  %s\nwant %s", c.command, c.err, got, c.want)
		}
	}
}

// A flag that is given twice means both.
func TestRepeatedFlags(t *testing.T) {
	cmd, spec, op := &cobra.Command{}, lab.Spec{}, members.Repair{}
	cli.FieldFlags(cmd, &spec)
	cli.FieldFlags(cmd, &op)
	if err := cmd.ParseFlags(strings.Fields("--flags a=1 --flags b=2,c=3 --member m1 --member m2 --members 5 --members 3")); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(spec.Flags, map[string]string{"a": "1", "b": "2", "c": "3"}) || op.Member.Text != "m1,m2" || spec.Members != 3 {
		t.Errorf("got %v, %q, %d", spec.Flags, op.Member.Text, spec.Members)
	}
}
