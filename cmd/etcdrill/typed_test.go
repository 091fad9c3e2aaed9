package main

import (
	"io"
	"maps"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// Messages name flags and commands. Words that are no flags of the command stay.
func TestTypeable(t *testing.T) {
	root := newCommands(io.Discard)
	for _, c := range []struct {
		command    []string
		text, want string
	}{
		{[]string{"break", "crash"}, "give this one another name with `as`", "give this one another name with `--as`"},
		{[]string{"break", "crash"}, "Heal it first (`heal: first`)", "Heal it first (`etcdrill heal first`)"},
		{[]string{"break", "crash"}, "break crash: revived: nothing starts m1 again. The cluster needs `revive: true`", "break crash: --revived: nothing starts m1 again. The cluster needs `etcdrill up --revive`"},
		{[]string{"break", "fill"}, "such as `quota: 16MiB`", "such as `etcdrill up --quota=16MiB`"},
		{[]string{"break", "encryption-key"}, "the cluster needs `kubernetes: {encrypt: true}`", "the cluster needs `etcdrill up --encrypt`"},
		{[]string{"break", "wipe"}, "revived and permanent: expected one of them", "--revived and --permanent: expected one of them"},
		{[]string{"break", "slow"}, "`clients` goes with `member`, not with `from` and `to`", "`--clients` goes with `--member`, not with `--from` and `--to`"},
		{[]string{"check", "members"}, "check members: equal, differ: expected one of them", "check members: --equal, --differ: expected one of them"},
		{[]string{"check", "process"}, "expected running, log, exit, args or starts", "expected --running, --log, --exit, --args or --starts"},
		{[]string{"restore"}, "`force` restores it. Use `grow`, `recover-quorum` or `etcdctl auth disable`", "`--force` restores it. Use `etcdrill member grow`, `etcdrill recover-quorum` or `etcdctl auth disable`"},
		{[]string{"restore"}, "restore: no file is named x: expected a snapshot", "restore: no file is named x: expected a snapshot"},
		{[]string{"validate"}, "d.yaml:3: `as`: expected a name", "d.yaml:3: `as`: expected a name"},
	} {
		found, _, err := root.Find(c.command)
		if err != nil {
			t.Fatal(err)
		}
		if got := typeable(found, c.text); got != c.want {
			t.Errorf("%q: %s\ngot  %s\nwant %s", c.command, c.text, got, c.want)
		}
	}
}

// A flag that is given twice means both.
func TestRepeatedFlags(t *testing.T) {
	cmd, spec, op := &cobra.Command{}, lab.Spec{}, members.Repair{}
	fieldFlags(cmd, &spec)
	fieldFlags(cmd, &op)
	if err := cmd.ParseFlags(strings.Fields("--flags a=1 --flags b=2,c=3 --member m1 --member m2 --members 5 --members 3")); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(spec.Flags, map[string]string{"a": "1", "b": "2", "c": "3"}) || op.Member.Text != "m1,m2" || spec.Members != 3 {
		t.Errorf("got %v, %q, %d", spec.Flags, op.Member.Text, spec.Members)
	}
}
