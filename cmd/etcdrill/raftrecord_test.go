package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/judge/raftview"
)

// drawRaftDrill returns a drill whose first fault forces an election.
func drawRaftDrill(seed uint64) string {
	r := rand.New(rand.NewPCG(seed, 0))
	text := "apiVersion: etcdrill/v1\nkind: Drill\nname: raft\ntitle: Random faults\ntags: [lesson]\n"
	text += fmt.Sprintf("cluster: {members: %d, election: 600ms, flags: {pre-vote: '%t'}}\n", 3+r.IntN(3), r.IntN(3) > 0)
	text += "load: {clients: 1, rate: 10/s, min-rate: 0/s, probe: 100ms, watch: false}\nsteps:\n"
	faults := []string{
		"cut, member: leader", "crash, member: leader", "pause, member: leader", "cut, member: minority, mode: reject",
		"cut, shape: halves", "cut, shape: bridge", "crash, member: majority", "crash, member: all", "stop, member: leader",
		"cut, shape: one-way, from: followers, to: leader",
	}
	text += fmt.Sprintf("- {break: %s, as: first}\n- {check: leader, changed: true, within: 60s}\n- {heal: first}\n", faults[r.IntN(4)])
	for i := range 2 {
		text += fmt.Sprintf("- {break: %s, for: %dms}\n", faults[r.IntN(len(faults))], 300+r.IntN(1500))
		text += fmt.Sprintf("- {check: writes, through: all, within: 60s}\n- {do: put, key: k%d, value: v%d}\n", i, r.IntN(1000))
	}
	return text
}

// ETCDRILL_RAFT_ETCD names another etcd than the embedded one.
//
//test:needs labs
func TestRecordOfRandomFaultsObeysRaft(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	seed := testenv.Seed()
	t.Logf("ETCDRILL_SEED=%d", seed)
	parts := engine.NewParts()
	d, err := drill.Parse("raft.yaml", []byte(drawRaftDrill(seed)), parts.Catalog, nil)
	failOn(t, err)
	d.Cluster.Etcd = os.Getenv("ETCDRILL_RAFT_ETCD")

	logs := map[string][]*raftpb.Entry{}
	watch := parts.Watch
	parts.Watch = func(ctx context.Context, c *lab.Cluster, j *lab.Journal) {
		watch(ctx, c, j) // It ends after the last sample of the logs.
		for _, node := range c.Nodes {
			logs[node.Name] = readWithEtcd(t, node.Etcd.DataDir+"/member/wal")
		}
	}
	var events []lab.Event
	options := engine.Options{Parts: parts, Out: t.TempDir(), ID: "x", Seed: seed, Tell: func(e lab.Event) { events = append(events, e) }}
	report, err := engine.Run(t.Context(), d, local.New(local.Options{Root: t.TempDir(), Binary: os.Getenv("ETCDRILL_BINARY")}), options)
	failOn(t, err)
	t.Logf("%s: %s", report.Verdict, report.Reason) // The record must be right even if a busy machine fails a step.

	checkLeaders(t, events, lab.Quorum(d.Cluster.Members))
	checkRecordedLogs(t, events, logs)
}

func readWithEtcd(t *testing.T, dir string) []*raftpb.Entry {
	w, err := wal.OpenForRead(nil, dir, &walpb.Snapshot{})
	if err != nil {
		t.Error(err)
		return nil
	}
	defer func() { _ = w.Close() }()
	_, _, entries, err := w.ReadAll()
	if err != nil {
		t.Error(err)
	}
	return entries
}

func checkLeaders(t *testing.T, events []lab.Event, quorum int) {
	record := raftview.Read(events)
	winners := listWinners(t, events, quorum)
	if len(winners) == 0 {
		t.Error("no election was recorded")
	}
	t.Logf("winners by term: %v", winners)
	var members []raftview.Member
	for _, picture := range record.Pictures(len(events)) {
		for _, side := range picture.Sides {
			members = append(members, side.Members...)
		}
	}
	isFirst := true // The first leader was elected before the record began.
	for _, member := range members {
		if member.Role != "leader" || member.Term == 0 {
			continue
		}
		if isFirst && winners[member.Term] == "" {
			winners[member.Term] = member.Name
		}
		isFirst = false
		if winners[member.Term] != member.Name {
			t.Fatalf("%s is drawn as the leader of term %d, which %q has won", member.Name, member.Term, winners[member.Term])
		}
	}
}

// listWinners checks each vote that a winner has counted against the voter's own line.
func listWinners(t *testing.T, events []lab.Event, quorum int) map[uint64]string {
	ids, cast := map[string]string{}, map[string]string{}
	for _, e := range events {
		if e.Raft == nil {
			continue
		}
		ids[e.Host] = e.Raft.Member
		if e.Raft.Kind == lab.RaftVoted && !e.Raft.PreVote {
			cast[fmt.Sprint(e.Host, " ", e.Raft.Term)] = e.Raft.Peer
		}
	}
	winners := map[uint64]string{}
	for _, election := range raftview.Read(events).Elections() {
		if election.Winner == "" {
			continue
		}
		if len(election.Votes) < quorum || winners[election.Term] != "" {
			t.Errorf("%s with the votes %v, after %v", election.Title(), election.Votes, winners)
		}
		winners[election.Term] = election.Winner
		for _, voter := range election.Votes {
			if voter != election.Winner && cast[fmt.Sprint(voter, " ", election.Term)] != ids[election.Winner] {
				t.Errorf("%s with a vote that %s has not cast", election.Title(), voter)
			}
		}
	}
	return winners
}

// checkRecordedLogs compares all that was ever shown as committed with each member's final log, and then the last sample.
func checkRecordedLogs(t *testing.T, events []lab.Event, logs map[string][]*raftpb.Entry) {
	var last []lab.LogTail
	for _, e := range events {
		for _, tail := range e.Logs {
			last = e.Logs
			for _, log := range logs {
				compareTail(t, tail, tail.Commit, log)
			}
		}
	}
	if len(last) == 0 || len(last) != len(logs) {
		t.Fatalf("the last sample has %d of %d logs", len(last), len(logs))
	}
	for _, tail := range last {
		if len(tail.Spans) == 0 || tail.Applied == 0 {
			t.Fatalf("the log is not known: %+v", tail)
		}
		end, log := tail.Spans[len(tail.Spans)-1].Last, logs[tail.Member]
		compareTail(t, tail, end, log)
		for _, entry := range log[end:] {
			if entry.GetTerm() == log[end-1].GetTerm() { // Only a new leader may have added something.
				t.Errorf("%s: the record lacks entry %d", tail.Member, entry.GetIndex())
			}
		}
		t.Logf("%s: %d of %d entries", tail.Member, end, len(log))
	}
}

func compareTail(t *testing.T, tail lab.LogTail, upTo uint64, log []*raftpb.Entry) {
	for _, span := range tail.Spans {
		for index := span.First; index <= min(span.Last, upTo); index++ {
			if index > uint64(len(log)) || log[index-1].GetTerm() != span.Term || !fitsEntry(span.Request, log[index-1]) {
				t.Fatalf("%s: entry %d of %+v is not in a final log of %d entries", tail.Member, index, span, len(log))
			}
		}
	}
}

func fitsEntry(description string, entry *raftpb.Entry) bool {
	var request pb.InternalRaftRequest
	switch {
	case entry.GetType() != raftpb.EntryNormal:
		return description == "membership change"
	case len(entry.Data) == 0:
		return description == lab.Bookkeeping
	case proto.Unmarshal(entry.Data, &request) != nil || request.Put == nil:
		return !strings.HasPrefix(description, "put ")
	case strings.Contains(string(request.Put.Key), "/"):
		return description == "test writes"
	}
	return description == fmt.Sprintf("put %s %s", request.Put.Key, request.Put.Value)
}
