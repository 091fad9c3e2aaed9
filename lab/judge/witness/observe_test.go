package witness

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// evidence is what the witness saw of a run. From the report it takes only when the run, the load and the faults began and ended.
type evidence struct {
	drill  drill
	report report

	writes, reads []request // They are in the order in which they ended.
	lost          []request // These acknowledged writes were missing in the end.
	watchers      []arrivals
	history       *history
	elections     []election // It is nil if a log is not whole.

	stopped time.Time // That is when the witness stopped asking.
	// historyEnd is when the witness began to read the history. The load goes on until the last step ends.
	historyEnd time.Time
	runTime    span // The run took at least Start, and at most End.
}

// observe accompanies a run from before its load begins.
func observe(t *testing.T, d drill, r *run) evidence {
	e := evidence{drill: d}
	firstStep := r.awaitStep(t, r.firstPipe)
	began := time.Now()
	c := newCluster(t, r.readEnv(t))
	writer, reader, conns := c.connect(t, d), c.connect(t, d), c.dialEach(t)
	writer.readKeys(t)
	reader.readKeys(t) // No fault may begin before the witness is connected.

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var busy sync.WaitGroup
	busy.Go(func() { e.writes = writer.repeat(ctx, put) })
	busy.Go(func() { e.reads = reader.repeat(ctx, get) })
	e.watchers = make([]arrivals, len(conns))
	for i, conn := range conns {
		busy.Go(func() { e.watchers[i] = follow(ctx, conn) })
	}
	must(t, firstStep.Close())

	lastStep := r.awaitStep(t, r.lastPipe)
	lookedAt := time.Now()
	kept := writer.readKeys(t)
	if !d.hasFault("rewind") {
		var err error
		e.historyEnd = time.Now()
		e.history, err = readHistory(ctx, c.dialEach(t)[0]) // An older connection may have died unnoticed.
		must(t, err)
	}
	e.stopped = time.Now()
	stop()
	must(t, lastStep.Close())
	busy.Wait()

	e.lost = keep(e.writes, func(w request) bool { return isAnswered(w) && w.ended.Before(lookedAt) && !kept[w.key] })
	e.report = r.awaitReport(t)
	e.runTime = span{Start: e.stopped.Sub(began).Seconds(), End: time.Since(r.started).Seconds()}
	if len(e.report.Periods) != 1+len(d.faults) {
		t.Fatalf("the report has %d periods for %d faults and the time before", len(e.report.Periods), len(d.faults))
	}
	e.elections = readElections(t, e.report, r.findRecord(t))
	must(t, os.WriteFile(filepath.Join(r.out, "requests.csv"), e.formatRequests(), 0o600))
	return e
}

// formatRequests lets people find out who was right. The times are those of the record.
func (e evidence) formatRequests() []byte {
	text := []byte("kind,member,sent,ended,outcome\n")
	for kind, all := range map[string][]request{"write": e.writes, "read": e.reads} {
		for _, r := range all {
			text = fmt.Appendf(text, "%s,%s,%.3f,%.3f,%s\n", kind, r.member, e.at(r.sent), e.at(r.ended), r.outcome)
		}
	}
	return text
}

// at returns the seconds since the run began.
func (e evidence) at(moment time.Time) float64 { return moment.Sub(e.report.Started).Seconds() }

// election is a line of a log in which a member became leader.
type election struct {
	at     time.Time
	member string
	term   int
}

// readElections reads the copies of etcd's logs in a run's directory. The first election is the last one before the drill.
func readElections(t *testing.T, r report, dir string) (all []election) {
	for _, m := range r.Members {
		log, err := os.ReadFile(filepath.Join(dir, "nodes", m.Name, "etcd.log"))
		must(t, err)
		if len(log) >= 4<<20 { // A record keeps no more.
			return nil
		}
		for text := range strings.Lines(string(log)) {
			var line struct {
				TS  time.Time
				Msg string
			}
			if !strings.Contains(text, "became leader at term") {
				continue
			}
			must(t, json.Unmarshal([]byte(text), &line))
			e := election{at: line.TS, member: m.Name}
			_, err := fmt.Sscanf(line.Msg, "%s became leader at term %d", new(string), &e.term)
			must(t, err)
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b election) int { return a.at.Compare(b.at) })
	for len(all) > 1 && all[1].at.Sub(r.Started).Seconds() < r.Steps[0].Start {
		all = all[1:]
	}
	return all
}
