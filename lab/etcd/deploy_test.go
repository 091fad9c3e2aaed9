package etcd_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// seeded tells whether a member began with a log that it had not written.
func seeded(t *testing.T, m *lab.Node) bool {
	t.Helper()
	log, err := m.Etcd.Log(t.Context(), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	for s := bufio.NewScanner(bytes.NewReader(log)); s.Scan(); {
		var line struct {
			Msg string `json:"msg"`
		}
		json.Unmarshal(s.Bytes(), &line)
		switch line.Msg {
		case "restarting local member":
			return true
		case "starting local member":
			return false
		}
	}
	t.Fatalf("%s: cannot tell from its log how it began", m.Name)
	return false
}

//test:needs labs
func TestLife(t *testing.T) {
	t.Parallel()
	l := labtest.Up(t, 3, 1, nil)
	c := l.Cluster
	var o etcd.Observer
	defer o.Close()
	for _, m := range c.Nodes[:3] {
		if !seeded(t, m) {
			t.Errorf("%s began cold", m.Name)
		}
	}
	l.Put(t, "a", "b")

	look := o.Look(testenv.Within(t, 5*time.Second), c)
	leaders := 0
	for _, s := range look[:3] {
		if !s.Up || s.Absent || s.Cluster != look[0].Cluster || s.Leader != look[0].Leader || s.Version == "" {
			t.Errorf("%+v", s)
		}
		if s.Role == "leader" {
			leaders++
		}
	}
	if s := look[3]; s.Up || !s.Absent || s.Error == "" {
		t.Errorf("a spare: %+v", s)
	}
	if leaders != 1 {
		t.Errorf("%d leaders", leaders)
	}
	if err := o.Final(testenv.Within(t, 10*time.Second), c, lab.End{}); err != nil {
		t.Error(err)
	}
	var f *lab.Failure
	for _, end := range []lab.End{{Voters: 2}, {Voters: 3, Learners: 1}} {
		if err := o.Final(testenv.Within(t, time.Second), c, end); !errors.As(err, &f) {
			t.Errorf("%+v: %v, want a finding", end, err)
		}
	}
	hashes, err := etcd.Hashes(testenv.Within(t, 5*time.Second), c, c.Nodes[:3]...)
	if err != nil || len(hashes) != 3 || !etcd.Equal(hashes) || hashes[0].Revision < 2 {
		t.Errorf("%+v, %v", hashes, err)
	}
	hashes[1].Hash++
	if etcd.Equal(hashes) {
		t.Error("different and equal")
	}

	// Watch: what changes is journaled, once, and a hanging member holds up nobody.
	events := make(chan lab.Status, 1000)
	journal := lab.NewJournal(nil, time.Now(), func(e lab.Event) {
		if e.Kind == lab.EventStatus {
			events <- *e.Status
		}
	})
	watching, stop := context.WithCancel(t.Context())
	watched := make(chan struct{})
	go func() { defer close(watched); o.Watch(watching, c, journal) }()
	// What is waited for may have come before what was asked for earlier, so
	// each question looks at all that was journaled since the mark.
	var seen []lab.Status
	mark := 0
	next := func(what string, want func(lab.Status) bool) {
		t.Helper()
		timeout := time.After(20 * time.Second)
		for at := mark; ; at++ {
			for at >= len(seen) {
				select {
				case s := <-events:
					seen = append(seen, s)
				case <-timeout:
					t.Fatalf("not journaled in time: %s; journaled: %+v", what, seen[mark:])
				}
			}
			if want(seen[at]) {
				return
			}
		}
	}
	lost := 0
	for i, s := range look[:3] {
		if s.Role == "leader" {
			lost = i
		}
	}
	next("a first status", func(s lab.Status) bool { return s.Name == c.Nodes[lost].Name && s.Up })
	mark = len(seen)
	if err := c.Nodes[lost].Etcd.Signal(t.Context(), "STOP"); err != nil {
		t.Fatal(err)
	}
	next("a new leader", func(s lab.Status) bool { return s.Role == "leader" && s.Name != c.Nodes[lost].Name })
	next("the paused one is silent", func(s lab.Status) bool { return s.Name == c.Nodes[lost].Name && !s.Up && !s.Absent })
	if err := o.Final(testenv.Within(t, 4*time.Second), c, lab.End{}); !errors.As(err, &f) || !strings.Contains(err.Error(), "paused") {
		t.Errorf("a paused member: %v", err)
	}
	mark = len(seen)
	if err := c.Nodes[lost].Etcd.Signal(t.Context(), "CONT"); err != nil {
		t.Fatal(err)
	}
	next("it is back", func(s lab.Status) bool { return s.Name == c.Nodes[lost].Name && s.Role == "follower" })
	if err := o.Final(testenv.Within(t, 10*time.Second), c, lab.End{}); err != nil {
		t.Error(err)
	}

	mark = len(seen)
	// No member answers. A process that has seen them still knows the members; another
	// one reads them from the configuration.
	for _, m := range c.Nodes[:3] {
		if err := m.Etcd.Signal(t.Context(), "KILL"); err != nil {
			t.Fatal(err)
		}
	}
	var fresh etcd.Observer
	defer fresh.Close()
	for name, eyes := range map[string]*etcd.Observer{"knew them": &o, "never saw them": &fresh} {
		for i, s := range eyes.Look(testenv.Within(t, 5*time.Second), c) {
			if s.Up || s.Absent != (i == 3) {
				t.Errorf("%s: %+v", name, s)
			}
		}
	}
	if err := o.Final(testenv.Within(t, time.Second), c, lab.End{}); err == nil || errors.As(err, &f) {
		t.Errorf("nobody answers: %v, want an error that is no finding", err)
	}
	if _, err := etcd.Members(testenv.Within(t, 2*time.Second), c, true); err == nil {
		t.Error("a member list of nobody")
	}
	next("the end of all", func(s lab.Status) bool { return s.Name == c.Nodes[lost].Name && !s.Up })
	stop()
	<-watched
}

//test:needs labs
func TestWithoutTLS(t *testing.T) {
	t.Parallel()
	l := labtest.Up(t, 1, 0, func(s *lab.Spec) { s.TLS = "off" })
	c := l.Cluster
	l.Put(t, "a", "b")
	var o etcd.Observer
	defer o.Close()
	if err := o.Final(testenv.Within(t, 10*time.Second), c, lab.End{}); err != nil {
		t.Error(err)
	}
	code, body, err := etcd.Health(testenv.Within(t, 5*time.Second), c.Nodes[0], "/readyz?verbose")
	if err != nil || code != 200 || !strings.Contains(body, "[+]linearizable_read ok") {
		t.Errorf("%d %s %v", code, body, err)
	}
}

//test:needs labs
func TestDoesNotStart(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	var spec lab.Spec
	drill.Defaults(&spec)
	spec.Flags = map[string]string{"auto-compaction-retention": `"soon"`}
	d := local.New(local.Options{Root: t.TempDir(), Binary: os.Getenv("ETCDRILL_BINARY")})
	t.Cleanup(func() { testenv.Must(t, d.Down(context.Background(), "t")) })
	_, err := d.Up(testenv.Within(t, 30*time.Second), "t", spec)
	if err == nil || !strings.Contains(err.Error(), "m1") && !strings.Contains(err.Error(), "m2") && !strings.Contains(err.Error(), "m3") ||
		!strings.Contains(err.Error(), "soon") {
		t.Errorf("want the member and the last lines of its log: %v", err)
	}
}
