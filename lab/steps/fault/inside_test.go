package fault

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// paper is a cluster on paper: m1 to mN, the last one a spare when told so.
func paper(n int, spare bool) *lab.Env {
	e := &lab.Env{Cluster: &lab.Cluster{}}
	for i := range n {
		h := testenv.Host{HostName: fmt.Sprintf("m%d", i+1)}
		e.Nodes = append(e.Nodes, &lab.Node{Name: h.Name(), Host: h})
		e.StatusesBefore = append(e.StatusesBefore, lab.Status{Name: h.Name(), Absent: spare && i == n-1})
	}
	return e
}

func selector(names ...string) lab.Selector {
	return lab.Selector{Text: strings.Join(names, ", "), Names: names}
}

// The links that a shape leaves, in the pictures of Cut.
func TestDrawn(t *testing.T) {
	for _, c := range []struct {
		n     int
		spare bool
		cut   Cut
		left  string // pairs of members that still reach each other, both ways
		extra string // single directions that are left beside those
	}{
		{4, false, Cut{Shape: "isolate", Member: selector("m1")}, "m2-m3 m2-m4 m3-m4", ""},
		{4, false, Cut{Shape: "isolate", Member: selector("m1", "m2")}, "m3-m4", ""},
		{5, false, Cut{Shape: "halves", Member: selector("m3")}, "m1-m3 m2-m4 m2-m5 m4-m5", ""},
		{4, false, Cut{Shape: "halves", Member: selector("m4")}, "m1-m4 m2-m3", ""},
		{3, false, Cut{Shape: "halves", Member: selector("m2")}, "m1-m3", ""},
		{2, false, Cut{Shape: "halves", Member: selector("m2")}, "", ""},
		{4, true, Cut{Shape: "halves", Member: selector("m2")}, "m1-m3 m1-m4 m2-m4 m3-m4", ""}, // m4 is a spare
		{5, false, Cut{Shape: "bridge", Member: selector("m1")}, "m1-m2 m1-m3 m2-m3 m3-m4 m3-m5 m4-m5", ""},
		{4, false, Cut{Shape: "bridge", Member: selector("m1")}, "m1-m2 m2-m3 m2-m4 m3-m4", ""},
		{3, false, Cut{Shape: "bridge", Member: selector("m3")}, "m1-m2 m1-m3", ""},
		{4, false, Cut{Shape: "ring"}, "m1-m2 m1-m4 m2-m3 m3-m4", ""},
		{5, false, Cut{Shape: "ring"}, "m1-m2 m1-m5 m2-m3 m3-m4 m4-m5", ""},
		{3, false, Cut{Shape: "one-way", From: selector("m1"), To: selector("m2", "m3")}, "m2-m3", "m2→m1 m3→m1"},
		{3, false, Cut{Shape: "clients", Member: selector("m1")}, "m1-m2 m1-m3 m2-m3", ""},
	} {
		e := paper(c.n, c.spare)
		cut, err := c.cut.findPaths(e)
		if err != nil {
			t.Errorf("%s of %d: %v", c.cut.Shape, c.n, err)
			continue
		}
		var left, extra []string
		for i, a := range e.Nodes {
			for j, b := range e.Nodes {
				there, back := pathway{a.Name, b.Name}, pathway{b.Name, a.Name}
				switch {
				case i == j || slices.Contains(cut, there):
				case slices.Contains(cut, back):
					extra = append(extra, there.String())
				case i < j:
					left = append(left, a.Name+"-"+b.Name)
				}
			}
		}
		if strings.Join(left, " ") != c.left || strings.Join(extra, " ") != c.extra {
			t.Errorf("%s of %d: left %q and %q, expected %q and %q", c.cut.Shape, c.n, left, extra, c.left, c.extra)
		}
		clients := slices.ContainsFunc(cut, func(p pathway) bool { return p.from == client || p.to == client })
		if clients != (c.cut.Shape == "clients") {
			t.Errorf("%s: clients are cut: %v", c.cut.Shape, clients)
		}
	}
	for _, c := range []struct {
		n   int
		cut Cut
	}{
		{1, Cut{Shape: "isolate", Member: selector("m1")}},
		{1, Cut{Shape: "halves", Member: selector("m1")}},
		{2, Cut{Shape: "bridge", Member: selector("m1")}},
		{3, Cut{Shape: "ring"}},
		{3, Cut{Shape: "halves", Member: selector("m1", "m2", "m3")}},
	} {
		if cut, err := c.cut.findPaths(paper(c.n, false)); err == nil {
			t.Errorf("%s of %d is not refused: %v", c.cut.Shape, c.n, cut)
		}
	}
}

// A worker is cut off from members and balancers, and messages to it are probed too.
func TestCutWorker(t *testing.T) {
	e := paper(2, false)
	for _, name := range []string{"w1", "lb1"} {
		e.Others = append(e.Others, &lab.Node{Name: name, Host: testenv.Host{HostName: name}})
	}
	for member, want := range map[string]string{
		"w1": "lb1→w1 m1→w1 m2→w1 w1→lb1 w1→m1 w1→m2",
		"m1": "lb1→m1 m1→lb1 m1→m2 m1→w1 m2→m1 w1→m1",
	} {
		cut, err := (&Cut{Shape: "isolate", Member: selector(member)}).findPaths(e)
		if got := listPaths(cut); err != nil || got != want {
			t.Errorf("%s: %s, %v, want %s", member, got, err, want)
		}
		if seen := dropUnseen(e, cut); len(seen) != len(cut) {
			t.Errorf("%s: only %s is probed", member, listPaths(seen))
		}
	}
}

func TestWalEntries(t *testing.T) {
	frame := func(kind byte, data string) []byte {
		record := append([]byte{1 << 3, kind, 2 << 3, 7, 3<<3 | 2, byte(len(data))}, data...)
		pad := (8 - len(record)%8) % 8
		size := uint64(len(record))
		if pad > 0 {
			size |= uint64(0x80|pad) << 56
		}
		return append(append(binary.LittleEndian.AppendUint64(nil, size), record...), make([]byte, pad)...)
	}
	head := slices.Concat(frame(4, ""), frame(1, "metadata"))
	wal := slices.Concat(head, frame(2, "first"), frame(3, "state"), frame(2, "the second one"))
	whole := len(wal)
	got := walEntries(append(slices.Clone(wal), make([]byte, 100)...))
	if len(got) != 2 || got[0].last != 't' || got[1].last != 'e' || got[0].start != len(head)+8 || wal[got[1].end-1] != 'e' {
		t.Errorf("entries: %+v", got)
	}
	for _, torn := range []int{0, 3, len(head) + 4, whole - 12} {
		if got := walEntries(wal[:torn]); len(got) > 1 {
			t.Errorf("the first %d bytes have %d entries", torn, len(got))
		}
	}
	if got := walEntries(slices.Repeat([]byte{0xFF}, 64)); len(got) != 0 {
		t.Errorf("noise has entries: %+v", got)
	}
}

func TestVerifyEach(t *testing.T) {
	for _, c := range []struct {
		found []lab.EffectState
		want  lab.EffectState
	}{
		{[]lab.EffectState{lab.Active, lab.Active}, lab.Active},
		{[]lab.EffectState{lab.Healed, lab.Healed}, lab.Healed},
		{[]lab.EffectState{lab.Active, lab.Healed}, lab.Unclear},
		{[]lab.EffectState{lab.Active, lab.Unclear}, lab.Unclear},
		{nil, lab.Unclear},
	} {
		got, err := verifyEach(c.found, func(s lab.EffectState) (lab.Effect, error) { return report(s, "seen") })
		if err != nil || got.State != c.want || got.Evidence == "" {
			t.Errorf("%v: %+v, %v", c.found, got, err)
		}
	}
}

func TestTargetsOfLinkFaults(t *testing.T) {
	for want, f := range map[string]interface{ ListTargets(*lab.Env) []string }{
		"m3":             &Slow{Member: selector("m3")},
		"m2 m1":          &Slow{From: selector("m2"), To: selector("m1", "m2")},
		"m4 m5":          &Cut{Shape: "one-way", From: selector("m4"), To: selector("m5")},
		"m3 m1":          &Cut{Shape: "halves", Member: selector("m3")},
		"m1 m2 m3 m4 m5": &Cut{Shape: "ring", Member: selector("m3")},
	} {
		if got := strings.Join(f.ListTargets(paper(5, false)), " "); got != want {
			t.Errorf("%+v: got %s, want %s", f, got, want)
		}
	}
}

func TestMemberBesideADirectionIsNotIgnored(t *testing.T) {
	for member, isValid := range map[string]bool{"all": true, "m1": true, "m2, m1": true, "m3": false, "m1, m3": false} {
		links := Links{Member: selector(member), From: selector("m1"), To: selector("m2")}
		if err := links.Valid(); (err == nil) != isValid || links.Member.Text == "all" {
			t.Errorf("member %s: got %v and member %q", member, err, links.Member.Text)
		}
	}
}
