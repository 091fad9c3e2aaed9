package knownbugs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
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
	const open = "db-rename-not-synced compaction-drops-put-event etcd#18055 etcd#21845 corrupt-alarm-without-damage txn-keeps-deleted-key "
	const to3536 = open + "defrag-rename-not-synced empty-range-end "
	const to3521 = to3536 + "CVE-2026-33343 CVE-2026-33413 GHSA-xg4h-6gfc-h4m8 etcd#14009 etcd#18667 etcd#20221 " +
		"etcd#20271 etcd#20418 etcd#20615 etcd#20967 etcd#21681 etcd#21736 etcd#22378 quota-ignores-nested-txn new-member-lacks-writes "
	const to3512 = to3521 + "etcd#15247 etcd#17529 etcd#17780 etcd#18089 etcd#18799 etcd#19179 etcd#19557"
	for version, want := range map[string]struct{ bugs, upgrade, adds string }{
		"3.5.12":      {to3512, release.Newest("3.5"), "etcd#22376"},
		"3.5.21-k3s1": {to3521 + "etcd#20793 etcd#22376", release.Newest("3.5"), ""},
		"v3.5.9-0\n":  {to3512, release.Newest("3.5"), "etcd#22376"},
		"3.4.45":      {"etcd#18055 etcd#18667 etcd#22376", "", ""},
		"3.4.41":      {"etcd#18055 etcd#18667 etcd#22376 etcd#20418 CVE-2026-33343 CVE-2026-33413", "3.4.45", ""},
		"3.5.35":      {to3536 + "etcd#18667 etcd#22376 new-member-lacks-writes", release.Newest("3.5"), ""},
		"3.6.14":      {to3536 + "etcd#18667 etcd#22376 etcd#22378 leader-of-two-removed", release.Newest("3.6"), ""},
		"3.7.4":       {to3536 + "etcd#22376 leader-of-two-removed", "3.7.5", ""},
		"3.7.5":       {open + "etcd#22376 leader-of-two-removed", "", ""},
	} {
		got, bugs := Look(version), strings.Join(slices.Sorted(strings.FieldsSeq(want.bugs)), " ")
		if !got.Known || got.AsOf != AsOf || ids(got) != bugs || got.Upgrade != want.upgrade || strings.Join(got.Adds, " ") != want.adds {
			t.Errorf("%q: %s, upgrade to %q, which adds %q\nwant %s, %q, %q", version, ids(got), got.Upgrade, got.Adds, bugs, want.upgrade, want.adds)
		}
	}
	for _, version := range []string{"3.3.10", "3.5.999", "3.99.0", "3.7.0-rc.0", "", "latest"} {
		if got := Look(version); got.Known || len(got.Bugs) > 0 || !strings.Contains(got.String(), "has no bug data") {
			t.Errorf("%q: %+v", version, got)
		}
	}
}

// No advice leaves the minor release, or leads to a new bug without saying so.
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
			_, added, _ := strings.Cut(r.String(), " adds ")
			for _, f := range to.Bugs {
				if !slices.ContainsFunc(r.Bugs, func(o Finding) bool { return o.ID == f.ID }) && !strings.Contains(added, f.ID) {
					t.Errorf("%s has %s, and %s has not", r.Upgrade, f.ID, r.Core)
				}
			}
		}
	}
}

func TestCompare(t *testing.T) {
	for way, want := range map[[2]string]string{
		{"3.5.12", "3.5.37"}: "etcd 3.5.37 fixes 22 known bugs of 3.5.12",
		{"3.5.37", "3.6.18"}: "etcd 3.6.18 has a known bug that 3.5.37 doesn't have, leader-of-two-removed: " +
			"The first linearizable reads can return stale data after the leader of two members was removed",
		{"3.5.37", "3.6.8"}: "etcd 3.6.8 has 19 known bugs that can harm data or members. Upgrade to 3.6.18, which fixes 10 of them",
		{"3.7.4", "3.7.99"}: "etcdrill has no bug data for etcd 3.7.99",
		{"3.7.5", "3.7.5"}:  "",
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
