package model_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hunt/model"
)

type (
	answer = model.Answer
	keys   = []model.KeyValue
)

func parse(t *testing.T, line string) model.Request {
	t.Helper()
	r, err := model.Parse(line)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func key(name, value string, created, changed, version int64) model.KeyValue {
	return model.KeyValue{Key: name, Value: value, Created: created, Changed: changed, Version: version}
}

// exchange is a request with an answer that etcd may give, and with one that it must not.
type exchange struct {
	line      string
	good, bad answer
	sign      lab.Sign // of the bad one; empty: there is none
}

func replay(t *testing.T, history []exchange) *model.Model {
	t.Helper()
	m := model.New()
	for _, x := range history {
		if err := m.Judge(m.Resolve(parse(t, x.line)), x.good); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// check accepts the good history, and rejects each one that ends with a bad answer.
func check(t *testing.T, history []exchange) {
	t.Helper()
	replay(t, history)
	for i, x := range history {
		if x.sign == "" {
			continue
		}
		m := replay(t, history[:i])
		if err := m.Judge(m.Resolve(parse(t, x.line)), x.bad); lab.SignOf(err) != x.sign {
			t.Errorf("%s answered with %s: %v, want %q", x.line, x.bad, err, x.sign)
		}
	}
}

func refused(why model.Refusal) answer { return answer{Refusal: why} }

func TestKeys(t *testing.T) {
	a1, a2, b := key("a", "1", 2, 2, 1), key("a", "2", 2, 4, 2), key("b", "x", 3, 3, 1)
	check(t, []exchange{
		{"put a value=1", answer{Revision: 2}, answer{Revision: 3}, lab.SignWrongWrite},
		{line: "put b value=x", good: answer{Revision: 3}},
		{"put a value=2 prev", answer{Revision: 4, Keys: keys{a1}}, answer{Revision: 4}, lab.SignWrongWrite},
		{"put c keep-value", refused(model.NoKey), answer{Revision: 5}, lab.SignWrongWrite},
		{"get a..b", answer{Revision: 4, Count: 1, Keys: keys{a2}}, answer{Revision: 4, Count: 2, Keys: keys{a2, b}}, lab.SignWrongRead},
		{"get a rev=b", answer{Revision: 4, Count: 1, Keys: keys{a1}}, answer{Revision: 4, Count: 1, Keys: keys{a2}}, lab.SignWrongRead},
		{"get .. sort=changed limit=1", answer{Revision: 4, Count: 2, More: true, Keys: keys{b}},
			answer{Revision: 4, Count: 2, More: true, Keys: keys{a2}}, lab.SignWrongRead},
		{"get a.. min-changed=4", answer{Revision: 4, Count: 2, Keys: keys{a2}}, answer{Revision: 4, Count: 2, Keys: keys{a2, b}},
			lab.SignWrongRead},
		{"del c..", answer{Revision: 4}, answer{Revision: 5}, lab.SignWrongWrite},
		{"compact rev=now+1", refused(model.IsFuture), answer{}, lab.SignWrongWrite},
		{"compact rev=a", answer{}, refused(model.IsCompacted), lab.SignWrongWrite},
		{"compact rev=compacted", refused(model.IsCompacted), answer{}, lab.SignWrongWrite},
		{"get b rev=compacted", answer{Revision: 4, Count: 1, Keys: keys{b}}, refused(model.IsCompacted), lab.SignWrongRead},
		{"get b rev=compacted-1", refused(model.IsCompacted), answer{Revision: 4, Count: 1, Keys: keys{b}}, lab.SignWrongRead},
		{"del .. prev", answer{Revision: 5, Count: 2, Keys: keys{a2, b}}, answer{Revision: 6, Count: 2, Keys: keys{a2, b}}, lab.SignWrongWrite},
	})
}

func TestTransactions(t *testing.T) {
	again := key("a", "3", 3, 3, 1)
	check(t, []exchange{
		// A nested comparison sees the state before the transaction, and a read sees its writes.
		{"txn then(put a value=1) then(txn if(version a is=equal) then(get a))",
			answer{Revision: 2, Inner: []answer{{}, {Inner: []answer{{Count: 1, Keys: keys{key("a", "1", 2, 2, 1)}}}}}},
			answer{Revision: 2, Inner: []answer{{}, {Failed: true}}}, lab.SignWrongWrite},
		{"txn if(value b is=unequal value=x) then(put b)", answer{Revision: 2, Failed: true}, answer{Revision: 3, Inner: []answer{{}}},
			lab.SignWrongWrite},
		{"txn then(put b) then(get a rev=now+1)", refused(model.IsFuture), answer{Revision: 3, Inner: []answer{{}, {}}}, lab.SignWrongWrite},
		// Overlapping writes may be refused. If they aren't, they count in their order.
		{line: "txn then(del a..) then(put a value=2)", good: refused(model.Duplicate)},
		{line: "txn then(del a..) then(put a value=3)", good: answer{Revision: 3, Inner: []answer{{Count: 1}, {}}}},
		{line: "compact rev=now"},
		{"get ..", answer{Revision: 3, Count: 1, Keys: keys{again}}, answer{Revision: 3}, lab.SignWrongRead},
		{"txn then(del b..) then(put a) else(put a)", answer{Revision: 4, Inner: []answer{{}, {}}}, refused(model.Duplicate), lab.SignWrongWrite},
	})
}

func TestLeases(t *testing.T) {
	history := []exchange{
		{"put a lease=1", refused(model.NoLease), answer{Revision: 2}, lab.SignWrongWrite},
		{line: "grant lease=1"},
		{"grant lease=1", refused(model.LeaseExists), answer{}, lab.SignWrongLease},
		{line: "txn then(put a lease=1) then(put b lease=1) then(put c lease=1)", good: answer{Revision: 2, Inner: make([]answer, 3)}},
		{line: "put b", good: answer{Revision: 3}},
		{line: "put c keep-lease", good: answer{Revision: 4}},
		{"ttl lease=1", answer{Names: []string{"a", "c"}}, answer{Names: []string{"a", "b", "c"}}, lab.SignWrongLease},
		{"renew lease=1", answer{}, refused(model.NoLease), lab.SignWrongLease},
		{line: "revoke lease=1"},
		{"get .. count-only", answer{Revision: 5, Count: 1}, answer{Revision: 6, Count: 1}, lab.SignWrongRead},
		{"leases", answer{}, answer{Names: []string{"1"}}, lab.SignWrongLease},
	}
	check(t, history)
	m := replay(t, history[:8])
	m.Expire(1)
	if err := m.Judge(parse(t, history[9].line), history[9].good); err != nil {
		t.Errorf("after an expiry: %v", err)
	}
}

func TestPermissions(t *testing.T) {
	denied, read := refused(model.Denied), answer{Revision: 1}
	check(t, []exchange{
		{line: "user-add user=ann"}, {line: "role-add role=app"}, {line: "assign user=ann role=app"},
		{"assign user=ann role=none", refused(model.NoRole), answer{}, lab.SignWrongUser},
		{line: "permit a..c role=app may=both"}, {line: "permit c..e role=app may=read"}, {line: "permit e role=app may=read"},
		{"get h as=ann", read, denied, lab.SignDenied},
		{line: "auth-on"},
		{"get h as=ann", denied, read, lab.SignForbidden},
		{"get b..e as=ann", read, denied, lab.SignDenied},
		{"get b..f as=ann", denied, read, lab.SignForbidden}, // there are keys between e and f
		{"get a.. as=ann", denied, read, lab.SignForbidden},
		{"txn as=ann else(txn then(put d))", denied, read, lab.SignForbidden},
		{"compact rev=1 as=ann", denied, answer{}, lab.SignForbidden},
		{line: "grant lease=1"}, {line: "put h lease=1", good: answer{Revision: 2}},
		{"put a lease=1 as=ann", denied, answer{Revision: 3}, lab.SignForbidden},
		{"put a as=ann", answer{Revision: 3}, denied, lab.SignDenied},
		{line: "permit a..c role=app may=read"},
		{"del a as=ann", denied, answer{Revision: 4, Count: 1}, lab.SignForbidden},
		{line: "role-delete role=app"},
		{"user-get user=ann", answer{}, answer{Names: []string{"app"}}, lab.SignWrongUser},
	})
}

func TestWatch(t *testing.T) {
	a, b := model.Event{KeyValue: key("a", "1", 2, 2, 1)}, model.Event{KeyValue: key("b", "1", 2, 2, 1)}
	gone := model.Event{Key: "a", Changed: 3, Deleted: true}
	later := model.Event{KeyValue: key("b", "2", 2, 4, 2)}
	after := func(e, prev model.Event) model.Event { e.Prev = prev.KeyValue; return e }
	events := func(all ...model.Event) model.Delivery { return model.Delivery{Events: all} }
	for i, c := range []struct {
		line    string
		got     []model.Delivery
		sign    lab.Sign
		pending bool
	}{
		{"watch .. rev=2", []model.Delivery{events(a, b), {Progress: 2}, events(gone, later), {Progress: 4}}, "", false},
		{"watch .. rev=2", []model.Delivery{events(a, b)}, "", true},
		{"watch .. rev=2", []model.Delivery{{Compacted: 3}}, "", false},
		{"watch .. rev=2 no-put", []model.Delivery{events(gone)}, "", false},
		{"watch b rev=3 prev", []model.Delivery{events(after(later, b))}, "", false},
		{"watch a rev=3 prev", []model.Delivery{events(gone)}, "", false}, // the previous value is compacted
		{"watch .. rev=3", []model.Delivery{{Compacted: 3}}, lab.SignWatchMissing, false},
		{"watch .. rev=3", []model.Delivery{events(later)}, lab.SignWatchMissing, false},
		{"watch a rev=3", []model.Delivery{{Progress: 3}}, lab.SignWatchMissing, false},
		{"watch .. rev=2", []model.Delivery{events(a)}, lab.SignWatchMissing, false},
		{"watch .. rev=3", []model.Delivery{events(gone), events(gone)}, lab.SignWatchTwice, false},
		{"watch .. rev=9", []model.Delivery{events(later)}, lab.SignWatchOrder, false},
		{"watch .. rev=3 no-delete", []model.Delivery{events(gone)}, lab.SignWatchWrong, false},
		{"watch b rev=3 prev", []model.Delivery{events(later)}, lab.SignWatchWrong, false},
		{"watch b rev=3", []model.Delivery{events(after(later, b))}, lab.SignWatchWrong, false},
	} {
		m := replay(t, []exchange{{line: "txn then(put a value=1) then(put b value=1)", good: answer{Revision: 2, Inner: make([]answer, 2)}},
			{line: "del a", good: answer{Revision: 3, Count: 1}}, {line: "put b value=2", good: answer{Revision: 4}}, {line: "compact rev=3"}})
		w := m.Watch(parse(t, c.line))
		var err error
		for n := 0; err == nil && n < len(c.got); n++ {
			err = w.Judge(c.got[n])
		}
		if _, pending := w.Pending(); lab.SignOf(err) != c.sign || err == nil && pending != c.pending {
			t.Errorf("%d, %s: %v, pending: %v; want %q, %v", i, c.line, err, pending, c.sign, c.pending)
		}
	}
}

// Drawn requests survive as text, use every verb, and keep to their kinds.
func TestDraw(t *testing.T) {
	verbs := map[model.Verb]bool{}
	for seed := range uint64(8) {
		all := model.Draw(seed, 1500, model.Kinds())
		for i, r := range all {
			if verbs[r.Verb] && i > 300 {
				continue
			}
			verbs[r.Verb] = true
			if again := parse(t, r.String()); again.String() != r.String() || again.Range != r.Range {
				t.Fatalf("%s is read as %s", r, again)
			}
		}
		if !slices.EqualFunc(all[:50], model.Draw(seed, 50, model.Kinds()), func(a, b model.Request) bool { return a.String() == b.String() }) {
			t.Errorf("seed %d: fewer requests are other ones", seed)
		}
		for _, r := range model.Draw(seed, 200, []model.Kind{model.KindTxn}) {
			if text := r.String(); strings.Contains(text, "del ") || strings.Contains(text, "(txn") || r.As != "" {
				t.Fatalf("of another kind: %s", r)
			}
		}
	}
	if len(verbs) != 25 {
		t.Errorf("%d verbs: %v", len(verbs), verbs)
	}
}

func TestBadRequests(t *testing.T) {
	for _, line := range []string{"", "putt a", "put", "put z", "put a..c", "get c..a", "put a limit=1", "put a value=",
		"put a prev=1", "put a value=1 keep-value", "compact",
		"get a rev=soon", "get a limit=-1", "get a sort=size", "txn then(put a", "txn then(leases)", "txn then", "txn then(put a as=ann)",
		"get a)", "value a is=less", "user-add user=root"} {
		if r, err := model.Parse(line); err == nil {
			t.Errorf("%q is read as %s", line, r)
		}
	}
}

func TestSimpler(t *testing.T) {
	var got []string
	for _, r := range parse(t, "txn if(version a is=less) then(put a value=1 prev)").Simpler() {
		got = append(got, r.String())
	}
	want := []string{"put a value=1 prev", "txn then(put a value=1 prev)", "txn if(version a is=less)",
		"txn if(version a is=less) then(put a value=1)"}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}
