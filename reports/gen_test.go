package reports

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// The runs below are made up, but look like real ones in every field.

var began = time.Date(2026, 11, 12, 14, 3, 7, 0, time.UTC)

func ptr[T any](v T) *T { return &v }

// sample is a run directory in the making.
type sample struct {
	events []lab.Event
	ops    []lab.Op
	report *lab.Report
}

func (s *sample) add(t float64, e lab.Event) {
	e.T, e.Wall = t, began.Add(time.Duration(t*1e9))
	s.events = append(s.events, e)
}

// save writes the records and returns the directory.
func (s *sample) save(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	slices.SortStableFunc(s.events, func(a, b lab.Event) int { return cmp.Compare(a.T, b.T) })
	write(t, filepath.Join(dir, fileEvents), s.events)
	if s.ops != nil {
		slices.SortStableFunc(s.ops, func(a, b lab.Op) int { return int(a.Return - b.Return) })
		h, err := lab.NewHistory(filepath.Join(dir, fileHistory), began)
		if err != nil {
			t.Fatal(err)
		}
		for _, op := range s.ops {
			h.Add(op)
		}
		if err := h.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func write[T any](t testing.TB, path string, lines []T) {
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	enc := json.NewEncoder(f)
	for _, l := range lines {
		if err := enc.Encode(l); err != nil {
			t.Fatal(err)
		}
	}
}

type crashArgs struct {
	Member lab.Selector `yaml:"member"`
}

type putArgs struct {
	Key, Value string
	Through    lab.Selector
}

type leaderArgs struct{ Changed bool }

type writesArgs struct{ Accepted, Refused bool }

type membersArgs struct {
	Healthy int
	Equal   string
}

func role(r string) lab.Selector { return lab.Selector{Text: r} }

func theDrill() *lab.Drill {
	step := func(kind, name string, line int, args any) lab.Step {
		return lab.Step{Kind: kind, Name: name, Line: line, Args: args}
	}
	d := &lab.Drill{APIVersion: lab.APIVersion, Kind: lab.Kind, Name: "leader-kill", Title: "Lose the leader, then the quorum",
		Why:  "Three members outlive one leader. After the second loss the last one must refuse writes, and members that return must catch up.",
		Tags: []string{"quorum", "teaching"}, Cluster: lab.Spec{Members: 3, TLS: "mutual"},
		Load: &lab.LoadSpec{Clients: 4, Rate: 400, Keys: 64, Timeout: time.Second},
		Steps: []lab.Step{
			step("do", "put", 12, &putArgs{Key: "Gabon", Value: "Bona nit"}),
			step("break", "crash", 15, &crashArgs{role("leader")}),
			step("check", "leader", 19, &leaderArgs{Changed: true}),
			step("break", "crash", 22, &crashArgs{role("leader")}),
			step("check", "writes", 25, &writesArgs{Refused: true}),
			step("heal", "first", 28, nil),
			step("check", "writes", 29, &writesArgs{Accepted: true}),
			step("heal", "second", 32, nil),
			step("check", "members", 33, &membersArgs{3, "hash"}),
		},
	}
	d.Steps[1].As, d.Steps[1].Why = "first", "kill -9, no goodbye; a polite stop would hand leadership over"
	d.Steps[2].Within = 5 * time.Second
	d.Steps[3].As = "second"
	d.Steps[4].For = 3 * time.Second
	d.Steps[6].Within = 5 * time.Second
	d.Steps[8].Within = 10 * time.Second
	return d
}

func member(name, role string, term uint64) lab.Status {
	s := lab.Status{Name: name, Up: role != "", Role: role, Term: term, ID: "8e9e05c52164694" + name[1:], Version: "3.7.3"}
	if role == "" {
		s.Error = "context deadline exceeded"
	}
	// These are the leaders of the terms in the passing sample.
	if leader, ok := map[uint64]string{2: "1", 3: "3", 5: "2"}[term]; ok && role == "follower" {
		s.Leader = "8e9e05c52164694" + leader
	}
	return s
}

// traffic makes up what clients saw: rate operations a second, unless a gap
// says that nobody was answered.
func (s *sample) traffic(from, to, rate float64, clients int, seed uint64, gaps ...[2]float64) {
	r := rand.New(rand.NewPCG(seed, 2))
	for c := 1; c <= clients; c++ {
		for t := from + float64(c)/rate; t < to; {
			op := lab.Op{Client: c, Kind: lab.OpPut, Key: fmt.Sprintf("k%02d", r.IntN(64)), Value: fmt.Sprintf("%d-%06d", c, len(s.ops)), Outcome: lab.OK, Call: int64(t * 1e9)}
			lat := 0.0021 * math.Exp(r.NormFloat64()*.35)
			switch p := r.Float64(); {
			case p < .3:
				op.Kind, op.Value, lat = lab.OpGet, "seen", lat*.45
			case p < .32:
				op.Kind, op.Value = lab.OpDelete, ""
			case p < .37:
				op.Kind, op.Swapped = lab.OpTxn, true
			}
			if r.Float64() < .004 {
				lat *= 12
			}
			for _, g := range gaps {
				if t+lat >= g[0] && t < g[1] {
					switch {
					case g[1]-t < .9 && g[1]-t > .0: // it outlives the gap
						lat = g[1] - t + .02*r.Float64()
					case r.Float64() < .35:
						op.Outcome, op.Error, lat = lab.Refused, "etcdserver: no leader", .003
					default:
						op.Outcome, op.Error, lat = lab.Unknown, "context deadline exceeded", 1
					}
				}
			}
			op.Return = op.Call + int64(lat*1e9)
			s.ops = append(s.ops, op)
			if op.Outcome != lab.OK {
				t += lat + .05
				continue
			}
			t = max(t+lat, t+float64(clients)/rate*(.85+.3*r.Float64()))
		}
	}
}

func (s *sample) count(r *lab.Report) {
	for _, op := range s.ops {
		write := slices.Contains([]string{lab.OpPut, lab.OpDelete, lab.OpTxn}, op.Kind)
		if op.Client < 1 || !write && op.Kind != lab.OpGet {
			continue
		}
		r.Ops++
		if write && op.Outcome == lab.OK {
			r.AckedWrites++
		}
		if write && op.Outcome == lab.Unknown {
			r.UnknownWrites++
		}
	}
}

func open(dir string, r *lab.Report) *saved { return newSaved(dir, readRun(dir), r) }

// readRun reads a run as the engine does: the arguments of its steps have their types.
func readRun(dir string) *judge.Run {
	run := judge.ReadRun(dir)
	for _, e := range run.Events {
		if e.Run != nil && e.Run.Drill != nil {
			drill.RestoreArguments(e.Run.Drill, lab.Catalog{Check: map[string]func() lab.Check{"writes": func() lab.Check { return &writesArgs{} }}})
		}
	}
	return run
}

func (*writesArgs) Doc() string { return "Write a key" }

func (*writesArgs) Holds(context.Context, *lab.Env) error { return nil }
