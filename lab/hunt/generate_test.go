package hunt_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/hunt"
)

// Every seed gives a drill that can be parsed, whose settings the release has, and whose members are
// counted right. The same seed gives the same text.
//
//test:needs labs speed
func TestGenerate(t *testing.T) {
	testenv.SkipIfQuick(t)
	catalog := engine.NewCatalog()
	used, texts := map[string]int{}, map[string]bool{}
	for n := range uint64(3000) {
		seed := hunt.Seed{Start: n / 3 * 8} // those with all moves
		if n%10 == 0 {
			seed.Start = n/10*8 + 1 + n/10%7
		}
		for change := range n % 3 {
			seed = seed.Vary(n + change)
		}
		minor := 5 + int(n%3)
		target := hunt.Target{Etcd: fmt.Sprintf("3.%d.4", minor), SlowDisks: true}
		if minor == 6 {
			target.UpgradeTo = "3.7.4"
		}
		text := hunt.Generate(seed, target)
		if text != hunt.Generate(seed, target) {
			t.Fatalf("seed %s gives two drills", seed)
		}
		texts[text] = true
		d, err := drill.Parse("hunt.yaml", []byte(text), catalog, nil)
		if err == nil {
			err = d.Cluster.Valid()
		}
		if err == nil {
			err = checkSettings(d, minor)
		}
		if err == nil {
			err = followMembers(d)
		}
		if err != nil {
			t.Fatalf("seed %s for 3.%d: %v\n%s", seed, minor, err, text)
		}
		for s := range d.Each {
			used[s.Kind+" "+strings.TrimRight(s.Name, "0123456789")]++
		}
	}
	if len(texts) < 2900 {
		t.Errorf("3000 seeds give only %d drills", len(texts))
	}
	for _, step := range []string{"break crash", "break cut", "break pause", "break stop", "break slow", "break wipe", "break slow-disk", "do watch", "check watch", "do upgrade", "heal fault", "do seed", "do compact", "do defrag",
		"do snapshot", "do lease", "do txn", "do member-add", "do member-promote", "do member-remove", "do restore", "do force-new-cluster", "do etcdctl", "do restart", "do move-leader", "do requests"} {
		if used[step] < 20 {
			t.Errorf("%s occurs %d times in 3000 drills", step, used[step])
		}
	}
}

// checkSettings returns an error if the release has no such setting.
func checkSettings(d *lab.Drill, minor int) error {
	node := &lab.Node{Name: "m1", Etcd: lab.Etcd{PeerURL: "http://127.0.0.1:2380", LocalURL: "http://127.0.0.1:2379"}}
	_, changes := settings.New(d.Cluster, node, settings.Join{}).ForMinor(minor)
	for _, c := range changes {
		if c.Now == "" && !c.Idle {
			return fmt.Errorf("3.%d has no setting %s", minor, c.Key)
		}
	}
	return nil
}

// followMembers does to a list of members what a drill does to a cluster. It returns an error if a step
// can't work: no quorum, a member that is none, a fault that is healed twice.
func followMembers(d *lab.Drill) error {
	voters, learners, away := []string{}, []string{}, map[string]string{}
	for i := range d.Cluster.Members {
		voters = append(voters, fmt.Sprintf("m%d", i+1))
	}
	selected := func(s *lab.Step, key string) []string {
		who := drill.FindValue(s.Args, key)
		switch who {
		case "", "leader", "follower", "random":
			return nil // one that runs
		case "all":
			return append(slices.Clone(voters), learners...)
		case "majority":
			return voters[:lab.Quorum(len(voters))]
		}
		return strings.Split(who, ", ")
	}
	for i := range d.Steps {
		s := &d.Steps[i]
		who := selected(s, "member")
		down := 0
		for _, m := range away {
			if slices.Contains(voters, m) {
				down++
			}
		}
		needsQuorum := s.Kind == "do" && s.Name != "restart" && s.Name != "stop" && s.Name != "force-new-cluster" && s.Name != "restore"
		switch {
		case needsQuorum && len(voters)-down < lab.Quorum(len(voters)):
			return fmt.Errorf("line %d: %s without a quorum", s.Line, s.Name)
		case s.Kind == "break" && s.For == 0:
			away[s.As] = strings.Join(who, "") + "?"
			if len(who) > 0 {
				away[s.As] = who[0]
			}
		case s.Kind == "heal" && away[s.Name] == "":
			return fmt.Errorf("line %d: %s is not active", s.Line, s.Name)
		case s.Kind == "heal":
			delete(away, s.Name)
		}
		for _, m := range who {
			member := slices.Contains(voters, m) || slices.Contains(learners, m)
			if adds := s.Name == "member-add"; s.Kind != "heal" && s.Name != "process" && member == adds {
				return fmt.Errorf("line %d: %s %s: the members are %q, learners %q", s.Line, s.Name, m, voters, learners)
			}
			others := func(all []string) []string {
				return slices.DeleteFunc(all, func(o string) bool { return o == m })
			}
			switch s.Name {
			case "member-add":
				learners = append(learners, m)
			case "member-promote":
				learners, voters = others(learners), append(voters, m)
			case "member-remove":
				learners, voters = others(learners), others(voters)
			case "force-new-cluster":
				learners, voters = nil, []string{m}
			}
		}
	}
	want := d.End.Voters
	if want == 0 {
		want = d.Cluster.Members
	}
	if want != len(voters) || d.End.Learners != len(learners) {
		return fmt.Errorf("at the end the members are %q and the learners %q, and the drill expects %d and %d", voters, learners, want, d.End.Learners)
	}
	if len(voters) == 0 {
		return errors.New("no member is left")
	}
	return nil
}

func TestSeed(t *testing.T) {
	for _, text := range []string{"0", "17", "17-3-18446744073709551615"} {
		if s, err := hunt.ParseSeed(text); err != nil || s.String() != text {
			t.Errorf("%q is read as %q, %v", text, s, err)
		}
	}
	for _, text := range []string{"", "x", "1-", "-1", "1.5"} {
		if s, err := hunt.ParseSeed(text); err == nil {
			t.Errorf("%q is read as %q", text, s)
		}
	}
}
