package judge

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

// historyRule is a history with a phrase that the judge's result must have.
type historyRule struct{ name, ops, want string }

func checkHistories(t *testing.T, judge func(*Record) string, all []historyRule) {
	rules := ruletest.Open(t)
	for _, rule := range all {
		rules.Check(rule.name, judge(NewRecord(parseRuleOps(rule.ops))), rule.want)
	}
}

func describeRuleFindings(findings []lab.Finding, p *lab.Picture) (text string) {
	for _, f := range findings[:min(3, len(findings))] {
		text += fmt.Sprintf("\n%s: %s", f.Key, f.What)
	}
	if p == nil {
		return text
	}
	text += fmt.Sprintf("\npicture, without %d:", p.Cut)
	for i, o := range p.Ops {
		text += fmt.Sprintf(" %s %s=%s", o.Kind, o.Key, o.Value)
		if i == p.Bad {
			text += " (bad)"
		}
	}
	return text
}

func describeRuleOrders(r *Record, o Orders) string {
	if o.Count == 0 {
		return "none"
	}
	return fmt.Sprint(o.Count, " found, ", len(o.withCount("")), " listed",
		describeRuleFindings(o.Findings, drawPair(r, o.Findings[0], o.Pair)))
}

func TestOnlyALaterChangeExcusesAMissingWrite(t *testing.T) {
	const kept, lost, back = "0 lost, 0 back", "1 lost, 0 back", "0 lost, 1 back"
	checkHistories(t, func(r *Record) string {
		l := Lost(r)
		return fmt.Sprintf("%d lost, %d back, %d acked, %d unknown%s", l.Count, len(l.Resurrected), AckedWrites(r.history),
			UnknownWrites(r.history), describeRuleFindings(append(l.Lost, l.Resurrected...), l.Picture))
	}, []historyRule{
		{"overwritten", "put k=a @2; put k=b @3; marker z=z @4; get k ?; end @4 k=b#3 z=z#4", kept},
		{"gone", "put k=a @2; put k=r !; put j=x ?; get k; put k=u ?; put k=p c-3; end @2; put k=late ?", lost},
		{"a failed comparison", "txn k=a @2; end @2", kept},
		{"a swap", "txn k=a @2 +; end @2", lost},
		{"its revision is another key's", "put k=a @2; delete k ?; end @3 j=b#2", lost},
		{"its revision is beyond the store", "put k=a @4; delete k ?; end @3", lost},
		{"its revision is the last one", "put k=a @3; delete k ?; end @3", kept},
		{"the key is older", "put k=a @3; end @3 k=b#2", lost},
		{"the key has another value at its revision", "put k=a @3; end @3 k=b#3", lost},
		{"the row has no revision", "put k=a @3; delete k @4; end @4 k=b", kept},
		{"the write has none", "put k=a; delete k; end @3 k=b#2 j=x", kept},
		{"an earlier write stands", "put k=a; put k=b; get k=a; txn k=a; put k=a !; delete k=a ?; end @3 k=a#2", lost},
		{"a concurrent one", "put k=a 10-20; put k=b 20-30; end @3 k=a#2", kept},
		{"one without an answer", "put k=a ?; put k=b @2; end @3 k=a#3", kept},
		{"one that was sent again", "put k=a; put k=a ?; put k=b; end @3 k=a#3", kept},
		{"a later deletion", "put k=a @2; delete k @3 +; end @3", kept},
		{"one without a revision", "put k=a @2; delete k; end @3", kept},
		{"an earlier deletion", "delete k; put k=a @2; end @3", lost},
		{"a refused deletion", "put k=a @2; delete k !; end @3", lost},
		{"a deletion that found nothing", "put k=a @2; delete k @2; end @3", lost},
		{"the third of three", "put k=a @2 10-90; delete k @1; delete k @1; delete k @3 +; end @3", kept},
		{"a deleted key with its old revision", "put k=a ?; delete k @2; delete k @3; end @3 k=a#2", back},
		{"with an earlier value", "put k=a; delete k; end @3 k=a#3", back},
		{"a key that was written again", "delete k @2 +; put k=a @3; end @3 k=a#3", kept},
		{"a rollback hides behind new writes", "put k=a @2; put k=b @3; put k=c @4; put k=d @3; put k=e @5; end @5 k=e#5", "2 lost"},
		{"a revision twice", "put k=a @2; get k=a @1; put k=b @2; put k=c @3; end @3 k=c#3", `put of "a"`},
		{"concurrent writes have no order", "put k=a @3 10-20; put k=b @2 20-25; put k=c @4; end @4 k=c#4", kept},
		{"also after a rollback", "put k=x @9; put k=a @3 20-30; put k=b @2 30-35; get k @1; put k=c @10; end @10 k=c#10", lost},
		{"what is there overrules later writes", "put k=z @3; put j=a @4; put k=b @2; put k=c @5; end @5 j=a#4 k=c#5", `put of "b"`},
		{"not concurrent ones", "put j=a @4 10-20; put k=b @2 20-25; put k=c @5; end @5 j=a#4 k=c#5", kept},
		{"not at another revision", "put j=a @4; put k=b @2; put k=c @5; end @6 j=a#6 k=c#5", kept},
		{"not with another value", "put j=a @4; put k=b @2; put k=c @5; end @6 j=x#4 k=c#5", lost},
		{"the highest one counts", "put j=a @6; put i=b @2; put k=c @4; put k=d @7; end @7 j=a#6 i=b#2 k=d#7", lost},
		{"a read overrules nothing", "get j @9; put k=a @2; put k=b @3; end @9 k=b#3", kept},
		{"rows of an earlier attempt", "put k=a @2; final k=a @2 #2; end @3; end @4 ?", lost},
		{"a long picture", "put k=old ?; put k=a @2;" + strings.Repeat("put k=u ?;", 12) + "end @2", "without 2"},
	})
}

func TestRevisionsNeverGoBack(t *testing.T) {
	checkHistories(t, func(r *Record) string { return describeRuleOrders(r, Revisions(r)) }, []historyRule{
		{"in order", "put k=a @2; get k=a @2 #2; delete j @2; txn k=a @2 #2; txn k=b @3 #1 +; end @3 k=b#3", "none"},
		{"an older answer", "put k=a @2; put k=b @3; get j @3 c2; get j @2", "1 found"},
		{"a concurrent one", "put k=a @2; put k=b @3 20-30; get k=a @2 #2 30-40", "none"},
		{"a serializable one", "put k=a @2; put k=b @3; get k=a @2 #2 ~; get j @9 ~; get j @3", "none"},
		{"one without an answer", "put k=a @3; get k=x @2 #2 ?; delete k @3 + ?; get k=a @3 #3", "none"},
		{"an older final read", "put k=a @3; end @2", "1 found"},
		{"a write at a known revision", "get j @2; delete k @2 +", "1 found"},
		{"two writes at one revision", "put k=a @2 10-30; put j=b @2", "as was put"},
		{"a value that has moved", "put k=a @2; get k=a @2 #2; get k=a @3 #3", "written again"},
		{"to the revision of another key", "put k=a @2; put j=a @3; end @3 k=a#3", "written again"},
		{"of another value", "put k=a @2; put k=b @3; txn k=a @3 #3", "written again"},
		{"of a deletion", "put k=a @2; delete k=a @3 +; get k=a @3 #3", "written again"},
		{"a write without a revision", "put k=a; get k=a #3; put k=b ?; get k=b @4 #4", "none"},
		{"a key from the future", "get k=a @2 #3; end @3", "was read at revision 2"},
		{"an older key", "get k=a #2; get k=b #4; get k=b #4 c2; get k=c #3; get k=c #3", "2 found"},
		{"older than its write", "put k=b @4; get k=a @4 #3; get k @4", "1 found"},
		{"many findings", "get j @3;" + strings.Repeat("get j @2;", 101) + "get k=a @3 #4", "102 found, 101 listed"},
	})
}

func TestEachAnswerNeedsAnOrderThatExplainsIt(t *testing.T) {
	checkHistories(t, func(r *Record) string {
		l := Linearizable(t.Context(), r, 1000)
		searched := linearizable(t.Context(), r, 1000, false)
		text := fmt.Sprintf("%s, %s; without a budget %s; %d ops on %d keys", l.Answer, searched.Answer,
			Linearizable(t.Context(), r, 1).Answer, l.Ops, l.Keys)
		if l.Picture != nil {
			text += "\n" + l.Picture.Text
		}
		return text + describeRuleFindings(nil, l.Picture)
	}, []historyRule{
		{"a stale read", "put k=a @2; put k=b @3; get k=a @2", "no, no"},
		{"a concurrent one", "put k=a @2; put k=b @3 20-30; get k=a @2 30-40", "yes, yes; without a budget yes"},
		{"reads that say nothing", "put k=a @2; get k ~; get k ?; get k !; put k=b !; get k c-4; end @2 k=a#2", "2 ops on 1 keys"},
		{"the final read counts", "put k=a @2; end @2", "the final read found nothing"},
		{"also before a late write", "put k=a @2; end @2; put k=b ?", "no, no"},
		{"a key that nobody wrote", "end @2 k=a#2", "no, no"},
		{"a refused write is seen", "put k=a !; get k=a @2", "no, no"},
		{"a late write", "put k=a ?; put k=b @2; get k=a @4 #3; get k=a @4", "yes, yes; without a budget yes"},
		{"it happens once", "put k=a ?; get k=a; put k=b; get k=a", "no, no"},
		{"not before its call", "get k=a @2 #2; put k=a ?", "no, no"},
		{"a swap has seen it", "put k=a ?; txn k=b <a @3 +", "yes, yes; without a budget yes"},
		{"a chain of late swaps", "put k=a ?; txn k=b <a ?; txn k=d <b ?; get k=d @4 #4", "yes, yes; without a budget yes"},
		{"an unseen swap proves nothing", "put k=a ?; txn k=b <a ?; get k @1", "1 ops"},
		{"a late deletion", "put k=a @2; delete k ?; get k=a @2; get k @3", "yes, yes; without a budget yes"},
		{"just in time", "put k=a @2; get k @3 20-30; delete k ? 30-40", "yes, yes"},
		{"too late", "put k=a @2; get k @3; delete k ?; get k @3", "no, no"},
		{"it deletes once", "put k=a @2; delete k ?; get k @3; put k=b @4; get k @5", "no, no"},
		{"a swap has seen the deletion", "put k=a @2; delete k ?; txn k=b @4 +", "yes, yes"},
		{"a late swap has", "put k=a @2; delete k ?; txn k=b ?; get k=b @4 #4", "yes, yes"},
		{"nobody has", "put k=a @2; delete k ?; delete k @3", "2 ops"},
		{"a wrong swap", "put k=a @2; txn k=b <x @3 +", "no, no"},
		{"two swaps of one value", "put k=a; txn k=b <a + 20-50; txn k=d <a + 30-60; get k=a 35-40", "no, no"},
		{"a comparison fails wrongly", "put k=a @2; txn k=a <a @2", "comparison failed"},
		{"through an API server", "get k 10-90; put k=a @2 10-90; get k=a #2 5-90", "without a budget yes"},
		{"the deletion that found it comes first", "put k=a @2; delete k @3 20-90; get k @3; delete k @3 + 32-90", "without a budget yes"},
		{"no revisions, no guess", "put k=a 10-90; get k", "yes, yes; without a budget unknown"},
		{"a finding outweighs a doubt", "put k=a 10-30; get k; put k=b 50-55; get k=a", "without a budget no"},
		{"a doubt stays", "put k=a 10-30; get k; put k=b 50-55; get k=b", "without a budget unknown"},
		{"the earliest finding is shown", "get j=x 50-60; get k=x 10-20; get i=x 70-80", "on k explains"},
		{"only what matters is shown", "put k=z 1-200; txn k=y <d + 2-190; get k=z 3-180; put k=a; get k=a; put k=b; get k=a; put k=d", "no, no"},
		{"deletions stay in the picture", "get k 1-200; put k=a; delete k; get k; get k=a; delete k", "no, no"},
		{"late writes do too", "get k 1-200; put k=a ?; txn k=b <a +; get k=b; get k=a", "no, no"},
	})
}

func TestAWatcherGetsEachChangeOnceAndInOrder(t *testing.T) {
	const writes = "put k=a @2; delete k @3 +; marker z=z @4;"
	const a, b, z = "event k=a #2;", "event k #3 +;", "event z=z #4;"
	const late = "put k=a ?; put k=b ?; put k=d ?;"
	checkHistories(t, func(r *Record) string {
		w := Watch(r)
		return fmt.Sprintf("%d watch, behind %s: %s", w.Watchers, w.Behind, describeRuleOrders(r, w.Orders))
	}, []historyRule{
		{"all", writes + "watch @2;" + a + b + z, "behind []: none"},
		{"not the last", writes + a + b, "behind [m1]: none"},
		{"nothing", writes + "watch @4", "behind [m1]: none"},
		{"it began after the end", writes + "watch @5", "behind []: none"},
		{"it began before the record", writes + b + z, "none"},
		{"not the first", writes + "watch @2;" + b + z, "never got the event of revision 2"},
		{"it resumes too late", writes + "watch @2;" + a + "watch @4 :closed; watch @4;" + z, "1 found"},
		{"a compaction", writes + "watch @2;" + a + "watch @4 :compacted;" + z, "none"},
		{"one at the start", writes + "watch @2; watch @3 :compacted;" + z, "1 found"},
		{"it excuses nothing earlier", writes + "watch @2;" + b + "watch @4 :compacted;" + z, "1 found"},
		{"twice in a row", writes + a + a + b + z, "revision 2 twice"},
		{"twice", writes + a + b + a + z, "revision 2 twice"},
		{"out of order", writes + "watch @2;" + a + z + b, "1 found"},
		{"out of order, with a gap", writes + "watch @2;" + z + b, "revision 2, but that of revision 3"},
		{"backwards", writes + "watch @2;" + z + b + a, "2 found"},
		{"a second key in a revision", writes + a + "event j=a #2", "1 found"},
		{"a late second key", writes + a + b + "event j=a #2", "after that of"},
		{"another value, said once", writes + "event k=x #2; event k=x #2 c-11; end @4", "1 found"},
		{"another key", writes + "event j=a #2", "1 found"},
		{"a deletion for a write", writes + "event k=a #2 +", "1 found"},
		{"a write for a deletion", writes + "event k #3", "1 found"},
		{"late writes", late + a + "event k=b #3; event k=a #2 c-11", "none"},
		{"one of them twice", late + a + "event k=b #3;" + a, "revision 2 twice"},
		{"only one watcher gets it", late + "put j=j @5;" + a + "event k=b #3; event k=d #4; watch @3 c-11; event k=d #4 c-11", "m1 got it"},
		{"a gap before it", late + "put j=j @2; watch @2; event k=a #3", "1 found"},
		{"watchers differ in the value", late + a + "event k=b #2 c-11", "through m1 and"},
		{"in the key", late + a + "event j=a #2 c-11", "through m1 and"},
		{"in the kind", late + a + "event k=a #2 + c-11", "through m1 and"},
		{"a late write happens twice", late + a + "event k=a #3", "and again"},
		{"a refused one happens", "put k=a !;" + a, "was refused"},
		{"an acknowledged one again", "put k=a @1;" + a, "acknowledged at revision 1"},
		{"one that was only read", "get k=a ?; txn k=a @2;" + a, "no client wrote"},
		{"a late deletion", "delete k ?;" + b, "none"},
		{"one in an old record", "delete k @3;" + b, "none"},
		{"no deletion explains it", "delete k @2; delete k @4 +; delete k @5 !; txn k @5;" + b, "no client asked"},
	})
}
