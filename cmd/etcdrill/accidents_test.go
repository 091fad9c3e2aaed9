package main

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// accidentLab is a cluster that lives through one history after the other, each under a prefix of its own.
type accidentLab struct {
	*backend
	t      *testing.T
	client *clientv3.Client
	random *rand.Rand
	prefix string
}

// Exit code 0 of undelete means exactly the keys that a watch has seen the accident take. ETCDRILL_HISTORIES says how many
// histories are tried, and ETCDRILL_OLD_ETCD on which etcd.
func TestUndeleteOfSeededAccidents(t *testing.T) {
	if testing.Short() {
		t.Skip("starts etcd")
	}
	t.Parallel()
	const perLab = 4
	histories, _ := strconv.Atoi(cmp.Or(os.Getenv("ETCDRILL_HISTORIES"), "4"))
	var undone atomic.Int32
	t.Cleanup(func() {
		t.Logf("%d of %d accidents were undone", undone.Load(), histories)
		if int(undone.Load())*4 < histories*3 {
			t.Error("expected three quarters")
		}
	})

	for first := 0; first < histories; first += perLab {
		t.Run(strconv.Itoa(first), func(t *testing.T) {
			t.Parallel()
			l := newAccidentLab(t)
			for seed := first; seed < first+perLab; seed++ {
				l.random = rand.New(rand.NewPCG(uint64(seed), 1))
				l.prefix = fmt.Sprintf("h%d/", seed)
				if l.live() {
					undone.Add(1)
				}
			}
		})
	}
}

func newAccidentLab(t *testing.T) *accidentLab {
	t.Helper()
	l := &accidentLab{backend: here(t), t: t}
	t.Cleanup(func() { removeLabs(t, l.home()) })
	l.expect(t, 0, "", "up", "--members", "1", "--tls", "off", "--etcd", os.Getenv("ETCDRILL_OLD_ETCD"))
	variables, err := l.command("env").Output()
	failOn(t, err)

	l.client, err = clientv3.NewFromURL(regexp.MustCompile(`http://[\d.:]+`).FindString(string(variables)))
	failOn(t, err)
	t.Cleanup(func() { _ = l.client.Close() })
	return l
}

func (l *accidentLab) do(op clientv3.Op) *clientv3.TxnResponse {
	answer, err := l.client.Txn(inTime(l.t)).Then(op).Commit()
	failOn(l.t, err)
	return answer
}

func (l *accidentLab) read(prefix string) map[string]string {
	keys := map[string]string{}
	for _, kv := range l.do(clientv3.OpGet(prefix, clientv3.WithPrefix())).Responses[0].GetResponseRange().Kvs {
		keys[string(kv.Key)] = string(kv.Value)
	}
	return keys
}

func (l *accidentLab) put(key string) int64 {
	return l.do(clientv3.OpPut(l.prefix+key, strconv.Itoa(l.random.Int()))).Header.Revision
}

// work writes, deletes on purpose, and compacts, in some directories.
func (l *accidentLab) work(requests int, directories string) {
	for range requests {
		key := fmt.Sprintf("%c/%d", directories[l.random.IntN(len(directories))], l.random.IntN(8))
		switch n := l.random.IntN(20); {
		case n < 2:
			l.do(clientv3.OpDelete(l.prefix + key))
			l.put(fmt.Sprint("log/", l.random.Int()))
		case n < 3:
			_, err := l.client.Compact(inTime(l.t), l.put(key), clientv3.WithCompactPhysical())
			failOn(l.t, err)
		default:
			l.put(key)
		}
	}
}

// deleteByAccident returns the events of the accident.
func (l *accidentLab) deleteByAccident() (events []*clientv3.Event) {
	l.put("a/first")
	watch := l.client.Watch(inTime(l.t), l.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(l.put("a/second")+1))
	keys := slices.Sorted(maps.Keys(l.read(l.prefix + "a/")))
	if l.random.IntN(2) == 0 {
		l.do(clientv3.OpDelete(l.prefix+"a/", clientv3.WithPrefix()))
	}
	for _, key := range keys {
		l.do(clientv3.OpDelete(key))
	}

	for answer := range watch {
		events = append(events, answer.Events...)
		if len(events) == len(keys) {
			break
		}
	}
	return events
}

// live tells whether the accident of one history was undone.
func (l *accidentLab) live() bool {
	l.work(40, "abc")
	if l.random.IntN(3) == 0 {
		l.expect(l.t, 0, "", "snapshot", "save", "--no-boot")
		l.work(10, "abc")
		l.expect(l.t, 0, "", "restore", "latest", "--force")
	}
	if l.random.IntN(3) == 0 {
		l.do(clientv3.OpDelete(l.prefix+"c/", clientv3.WithPrefix()))
	}
	l.work(l.random.IntN(20), "abc")
	events := l.deleteByAccident()
	l.put("b/after")
	l.work(l.random.IntN(20), "bc")

	want := l.read("h")
	for _, e := range events {
		want[string(e.Kv.Key)] = string(e.PrevKv.Value)
	}
	out, err := l.command("undelete", "--prefix", l.prefix, "--yes").CombinedOutput()
	meant := fmt.Sprintf(`undelete .* --since %d --until %d\n`, events[0].Kv.ModRevision, events[len(events)-1].Kv.ModRevision)
	if printed := regexp.MustCompile(meant).Find(out); printed != nil {
		out, err = l.command(strings.Fields(string(printed))...).CombinedOutput()
	}

	if err != nil {
		l.t.Logf("%s: %v, for %s:\n%s", l.prefix, err, meant, out)
	} else if got := l.read("h"); !maps.Equal(got, want) {
		l.t.Errorf("%s: exit code 0 with other keys than those of %s:\n%s", l.prefix, meant, out)
	}
	return err == nil
}
