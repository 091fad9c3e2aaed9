package upgrade

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// All obstacles are named at once, and not knowing is no pass.
func TestObstacles(t *testing.T) {
	unreachable := errors.New("no route to host")
	for name, c := range map[string]struct {
		find    func(o *obstacles)
		want    string
		verdict lab.Verdict
	}{
		"none":         {func(o *obstacles) { o.addError("m1", nil) }, "", lab.Pass},
		"one":          {func(o *obstacles) { o.add("m1", "is old"); o.add("m3", "is old") }, "m1, m3: is old", lab.Fail},
		"only unknown": {func(o *obstacles) { o.addError("m2", unreachable) }, "m2: no route to host", lab.Error},
		"several": {func(o *obstacles) {
			o.add("m2", "is %s", "old")
			o.addError("", lab.Failf("the cluster has an alarm"))
			o.addError("m3", unreachable)
		}, "found 3 blockers:\n  m2: is old\n  the cluster has an alarm\n  not known: m3: no route to host", lab.Fail},
	} {
		var o obstacles
		c.find(&o)
		err := o.err()
		text := ""
		if err != nil {
			text = err.Error()
		}
		if text != c.want || lab.VerdictOf(err) != c.verdict {
			t.Errorf("%s: %s, %q\nwant %s, %q", name, lab.VerdictOf(err), text, c.verdict, c.want)
		}
	}
}

func TestCompareMemberLists(t *testing.T) {
	m := func(id uint64, name string, learner bool) etcd.Listed {
		return etcd.Listed{ID: id, Name: name, Learner: learner, PeerURLs: []string{"https://" + name + ":2380"}}
	}
	right := []etcd.Listed{m(1, "m1", false), m(2, "m2", false)}
	moved := m(2, "m2", false)
	moved.PeerURLs = []string{"https://old:2380"}
	for name, c := range map[string]struct {
		stored []etcd.Listed
		wrong  []string
	}{
		"the same":   {stored: []etcd.Listed{m(2, "m2", false), m(1, "m1", false)}},
		"no name":    {stored: []etcd.Listed{m(1, "m1", false), {ID: 2, PeerURLs: right[1].PeerURLs}}},
		"a learner":  {stored: []etcd.Listed{m(1, "m1", false), m(2, "m2", true)}, wrong: []string{"m2 is a learner"}},
		"missing":    {stored: []etcd.Listed{m(1, "m1", false)}, wrong: []string{"m2 is missing"}},
		"moved":      {stored: []etcd.Listed{m(1, "m1", false), moved}, wrong: []string{"m2 has different peer URLs"}},
		"comes back": {stored: append(slices.Clone(right), m(0xab, "m9", false), etcd.Listed{ID: 0xcd}), wrong: []string{"the removed member m9 ab returns", "the removed member cd returns"}},
	} {
		if got := compareMemberLists(right, c.stored); !slices.Equal(got, c.wrong) {
			t.Errorf("%s: %q, want %q", name, got, c.wrong)
		}
	}
}

// A member that another tool has set up may have its settings as flags, with which etcd ends.
func TestSettingsOfOthers(t *testing.T) {
	m := &lab.Node{Name: "m1", Etcd: lab.Etcd{Started: map[string]string{
		"name": "cp1", "experimental-initial-corrupt-check": "true", "experimental-watch-progress-notify-interval": "5s"}}}
	for minor, want := range map[int]string{
		6: "",
		7: "found 2 blockers:\n" +
			"  m1: etcd 3.7 has no setting experimental-initial-corrupt-check. It won't start with that flag, and ignores it in a file or an environment variable. Use InitialCorruptCheck in feature-gates\n" +
			"  m1: etcd 3.7 has no setting experimental-watch-progress-notify-interval. It won't start with that flag, and ignores it in a file or an environment variable. Use watch-progress-notify-interval",
	} {
		var o obstacles
		o.checkSettings(m, nil, minor-1, minor, locateNowhere)
		text := ""
		if err := o.err(); err != nil {
			text = err.Error()
		}
		if text != want {
			t.Errorf("3.%d: %s\nwant %s", minor, text, want)
		}
	}
}

func locateNowhere(string) string { return "" }

func TestABlockingSettingIsNamedWithItsFile(t *testing.T) {
	m := &lab.Node{Name: "m1", Etcd: lab.Etcd{Started: map[string]string{"enable-v2": "true"}}}
	var o obstacles
	o.checkSettings(m, nil, 5, 6, func(key string) string { return key + " in /etc/etcd.yaml" })
	if err := o.err(); err == nil || !strings.HasSuffix(err.Error(), "Remove enable-v2 in /etc/etcd.yaml") {
		t.Errorf("got %v", err)
	}
}

func TestASettingThatEtcdAlreadyIgnoresBlocksNoUpgrade(t *testing.T) {
	m := &lab.Node{Name: "m1", Etcd: lab.Etcd{Started: map[string]string{"name": "cp1", "proxy": "off"}}}
	for _, c := range []struct {
		from, to  int
		isBlocked bool
	}{{from: 5, to: 6, isBlocked: true}, {from: 6, to: 6}, {from: 6, to: 7}} {
		var o obstacles
		o.checkSettings(m, nil, c.from, c.to, locateNowhere)
		if err := o.err(); (err != nil) != c.isBlocked {
			t.Errorf("3.%d to 3.%d: %v", c.from, c.to, err)
		}
	}
}
