package labs

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

func TestStatusNamesAProblemOfSeveralMembersOnce(t *testing.T) {
	full := func(member, dir string) incident.Advice {
		x := incident.Advice{Member: member, What: member + ": its disk is full", Fix: []lab.Advice{lab.OnHost("df", dir)}}
		return x.With(lab.Etcdrill("do", "start", member))
	}
	var out strings.Builder
	commands{&cli.App{Out: &out}}.writeAdvice(&lab.Cluster{}, []incident.Advice{full("m1", "/a"), full("m2", "/b"), full("m3", "/a")}, "")

	const want = `m1, m3: its disk is full
  on m1, m3:
    df /a
  next: etcdrill do start m1
  next: etcdrill do start m3
m2: its disk is full
  on m2:
    df /b
  next: etcdrill do start m2
`
	if out.String() != want {
		t.Errorf("want:\n%sgot:\n%s", want, &out)
	}
}
