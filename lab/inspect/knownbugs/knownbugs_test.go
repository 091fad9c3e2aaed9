package knownbugs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/versions"
)

func ids(r Release) string {
	var out []string
	for _, f := range r.Bugs {
		out = append(out, f.ID)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

func TestLook(t *testing.T) {
	for version, want := range map[string]struct{ bugs, upgrade string }{
		"3.5.12":      {"corrupt-alarm-without-damage etcd#14009 etcd#17529 etcd#17780 etcd#18055 etcd#18089 etcd#18667 etcd#19557 etcd#20271 etcd#20418 etcd#20967", release.Newest("3.5")},
		"3.5.21-k3s1": {"corrupt-alarm-without-damage etcd#14009 etcd#18055 etcd#18667 etcd#20271 etcd#20418 etcd#20793 etcd#20967", release.Newest("3.5")},
		"v3.5.9-0\n":  {"corrupt-alarm-without-damage etcd#14009 etcd#17529 etcd#17780 etcd#18055 etcd#18089 etcd#18667 etcd#19557 etcd#20271 etcd#20418 etcd#20967", release.Newest("3.5")},
		"3.5.35":      {"corrupt-alarm-without-damage etcd#18055 etcd#18667", ""},
		"3.6.8":       {"corrupt-alarm-without-damage etcd#18055 etcd#18667 etcd#20418 leader-of-two-removed", release.Newest("3.6")},
		"3.7.4":       {"corrupt-alarm-without-damage etcd#18055 leader-of-two-removed", ""},
	} {
		got := Look(version)
		if !got.Known || ids(got) != want.bugs || got.Upgrade != want.upgrade {
			t.Errorf("%q: %s, upgrade to %q\nwant %s, %q", version, ids(got), got.Upgrade, want.bugs, want.upgrade)
		}
	}
	for _, version := range []string{"3.3.10", "3.5.999", "3.99.0", "3.7.0-rc.0", "", "latest"} {
		if got := Look(version); got.Known || len(got.Bugs) > 0 || !strings.Contains(got.String(), "has no bug data") {
			t.Errorf("%q: %+v", version, got)
		}
	}
}

// No advice leaves the minor release, or leads to a bug that the other release has not.
func TestUpgrades(t *testing.T) {
	for minor := 4; release.Newest(fmt.Sprintf("3.%d", minor)) != ""; minor++ {
		newest, err := versions.Parse(release.Newest(fmt.Sprintf("3.%d", minor)))
		if err != nil {
			t.Fatal(err)
		}
		for patch := range newest[2] + 1 {
			r := Look(fmt.Sprintf("3.%d.%d", minor, patch))
			if !r.Known {
				t.Errorf("%s is not known", r.Etcd)
			}
			if r.Upgrade == "" {
				continue
			}
			to := Look(r.Upgrade)
			if versions.Minor(r.Upgrade) != versions.Minor(r.Core) || len(to.Bugs) >= len(r.Bugs) {
				t.Errorf("%s, with %s, to %s, with %s", r.Core, ids(r), r.Upgrade, ids(to))
			}
			for _, f := range to.Bugs {
				if !slices.ContainsFunc(r.Bugs, func(o Finding) bool { return o.ID == f.ID }) {
					t.Errorf("%s has %s, and %s has not", r.Upgrade, f.ID, r.Core)
				}
			}
		}
	}
}

func TestCompare(t *testing.T) {
	for way, want := range map[[2]string]string{
		{"3.5.12", "3.5.37"}: "etcd 3.5.37 fixes 8 known bugs of 3.5.12",
		{"3.5.37", "3.6.17"}: "etcd 3.6.17 has a known bug that 3.5.37 doesn't have, leader-of-two-removed: The first linearizable reads can return stale data after the leader of two members was removed",
		{"3.5.37", "3.6.8"}:  "etcd 3.6.8 has 5 known bugs that can harm data or members. Upgrade to 3.6.17, which fixes 1 of them",
		{"3.7.4", "3.7.99"}:  "etcdrill has no bug data for etcd 3.7.99",
		{"3.7.3", "3.7.4"}:   "",
	} {
		if got := strings.Join(Compare(way[0], way[1]), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", way, got, want)
		}
	}
}

func TestTable(t *testing.T) {
	seen := map[string]bool{}
	for _, b := range table() {
		if seen[b.ID()] || (b.Issue == 0) != (b.Name != "") || !strings.HasSuffix(b.Damage, ".") || len(b.Spans) == 0 || b.Evidence == "" {
			t.Errorf("%s: %+v", b.ID(), b)
		}
		seen[b.ID()] = true
		for _, s := range b.Spans {
			for _, v := range []string{s.From, s.Fixed} {
				if _, err := versions.Parse(v); v != "" && (err != nil || versions.Minor(v) != versions.Minor(s.From)) {
					t.Errorf("%s: %+v: %v", b.ID(), s, err)
				}
			}
			if s.Fixed != "" && compare(versions.Numbers(s.From), s.Fixed) >= 0 {
				t.Errorf("%s: %+v: in another order", b.ID(), s)
			}
		}
	}
}

func TestLike(t *testing.T) {
	for sign, want := range map[string]string{string(membersDiffer): "etcd#13766", string(notLinearizable): "etcd#20418", "panic in raft.(*raft).restore": "etcd#18055", "alarm CORRUPT": ""} {
		like := Look("3.5.2").Like(sign)
		if found := slices.ContainsFunc(like, func(f Finding) bool { return f.ID == want }); found != (want != "") || want == "" && len(like) > 0 {
			t.Errorf("%s: %+v, want %q", sign, like, want)
		}
	}
}
