package repairs

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/apps"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/gameday"
)

func TestMain(m *testing.M) { labtest.Main(m) }

//test:needs labs
func TestGeneratedRepairsGetTrueVerdicts(t *testing.T) {
	testenv.SkipIfQuick(t)
	var first, last uint64
	if _, err := fmt.Sscanf(cmp.Or(os.Getenv("ETCDRILL_REPAIRS"), "1-6"), "%d-%d", &first, &last); err != nil || last < first {
		t.Fatalf("ETCDRILL_REPAIRS: expected seeds such as 1-200: %v", err)
	}

	var mu sync.Mutex
	right := map[lab.Verdict]uint64{}
	wrong := map[lab.Verdict]uint64{}
	t.Cleanup(func() {
		t.Logf("right repairs: %v; wrong repairs: %v", right, wrong)
		if 20*(right[lab.Inconclusive]+wrong[lab.Inconclusive]) > last-first+1 {
			t.Error("more than one in twenty are inconclusive")
		}
	})
	for seed := first; seed <= last; seed++ {
		d := draw(seed)
		t.Run(fmt.Sprint(seed, ",", d.layout.name, ",", d.application, ",", d.disaster, ",", d.repair.name), func(t *testing.T) {
			t.Parallel()
			report := d.play(t, seed)
			d.grade(t, report)
			mu.Lock()
			defer mu.Unlock()
			if d.repair.mistakes == "" {
				right[report.Verdict]++
			} else {
				wrong[report.Verdict]++
			}
		})
	}
}

// day is what a seed has drawn, and the state of its game day.
type day struct {
	layout
	application, disaster, release string
	repair                         repair
	members                        int
	randomIDs, hasUsers            bool
	rand                           *rand.Rand

	ctx                 context.Context // of the present step
	env                 *lab.Env
	client              *clientv3.Client
	lease               clientv3.LeaseID
	lastID              int
	dir, night, foreign string
	export              *clientv3.GetResponse
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func draw(seed uint64) *day {
	r := rand.New(rand.NewPCG(seed, 0))
	d := &day{rand: r, layout: pick(r, listLayouts()...), application: pick(r, idle, nightly, busy, mixed, declared)}
	usual := pick(r, listUsualRepairs()...)
	slip := pick(r, listSlips()...)
	slipped := repair{name: usual.name + "+" + slip.name, disasters: usual.disasters, mistakes: slip.mistakes, needs: slip.needs,
		do: func(d *day) {
			usual.do(d)
			d.connect()
			slip.do(d)
		}}
	other := pick(r, listOtherRepairs()...)
	d.repair = pick(r, usual, usual, usual, slipped, slipped, other, other, other, other)
	d.disaster = pick(r, strings.Fields(d.repair.disasters)...)
	d.members = pick(r, 1, 1, 3)
	d.randomIDs = pick(r, true, false)
	d.hasUsers = d.repair.needs == users || d.repair.needs == nothing && r.IntN(4) == 0
	releases := append(strings.Fields(os.Getenv("ETCDRILL_OLD_ETCDS")), "")
	d.release = releases[seed%uint64(len(releases))]
	return d
}

func (d *day) play(t *testing.T, seed uint64) *lab.Report {
	kind, err := gameday.FindKind(d.disaster)
	if err != nil {
		t.Fatal(err)
	}
	if kind.CheckSize(d.members) != nil {
		d.members = 3
	}
	o := gameday.Options{Candidates: []gameday.Kind{kind}, Runbook: []string{"true"}, Limit: time.Minute}
	o.Accept = strings.Fields(d.repair.accept)
	if d.application == declared {
		o.Routine = []string{prefixOf(d.jobs)}
	}
	switch {
	case d.repair.needs == shortRPO:
		o.Objectives = []string{"rpo <= 1h"}
	case d.repair.needs == nothing && d.repair.mistakes == "":
		o.Objectives = []string{"rpo <= 9h"}
	}
	parsed, err := drill.Parse("day.yaml", []byte(o.WriteDrill(seed, lab.Spec{Members: d.members})), engine.NewCatalog(), nil)
	if err != nil {
		t.Fatal(err)
	}
	d.fit(parsed)

	d.dir = t.TempDir()
	defer d.disconnect()
	driver := local.New(local.Options{Root: d.dir, Binary: os.Getenv("ETCDRILL_BINARY")})
	report, err := engine.Run(t.Context(), parsed, driver, engine.Options{Out: d.dir, Seed: seed, Apps: apps.Start})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// fit makes the drill quick, and puts the application and the repair into it.
func (d *day) fit(parsed *lab.Drill) {
	parsed.Load.Warmup = 500 * time.Millisecond
	spec := &parsed.Cluster
	spec.Etcd = d.release
	spec.Quota = 4 << 20
	spec.Flags = map[string]string{"strict-reconfig-check": "false"}
	if !d.hasUsers {
		spec.TLS = "off"
	}
	for i, s := range parsed.Steps {
		if runbook, is := s.Args.(*gameday.Runbook); is {
			parsed.Steps[i].Args = &repairStep{Runbook: *runbook, day: d}
		} else if s.Name == "seed" {
			parsed.Steps[i].Args = &applicationStep{day: d}
		}
	}
}

func (d *day) grade(t *testing.T, r *lab.Report) {
	want := strings.Fields(d.repair.mistakes)
	isNamed := r.GameDay != nil && slices.ContainsFunc(r.GameDay.Mistakes, func(m lab.Mistake) bool { return slices.Contains(want, m.Name) })
	missedRPO := d.repair.needs == shortRPO && slices.ContainsFunc(r.Expect, func(e lab.ExpectReport) bool {
		return e.Verdict == lab.Fail && strings.HasPrefix(e.Text, "rpo")
	})
	switch {
	case r.Verdict == lab.Inconclusive:
		t.Logf("inconclusive: %s", r.Reason)
	case len(want) == 0 && r.Verdict == lab.Pass:
		if s := r.GameDay.Survivors; d.repair.name == "restore-beside-survivor" && (s == nil || s.Keys == 0) {
			t.Error("the report doesn't say what the survivor would have saved")
		}
	case r.Verdict != lab.Fail || !isNamed && !missedRPO:
		t.Errorf("want the mistakes %q, got %s: %s", want, r.Verdict, r.Reason)
	}
}

// stepError ends a step. The test itself can't be ended from there, because the engine has to remove its lab.
type stepError struct{ error }

func (*day) must(err error) {
	if err != nil {
		panic(stepError{err})
	}
}

func (d *day) check(_ any, err error) { d.must(err) }

func (d *day) runStep(ctx context.Context, e *lab.Env, do func()) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	defer func() {
		switch p := recover().(type) {
		case nil:
		case stepError:
			err = p.error
		default:
			panic(p)
		}
	}()
	d.ctx = ctx
	d.env = e
	do()
	return nil
}

// applicationStep writes the cluster's past before the game day begins, and then works until the disaster.
type applicationStep struct{ day *day }

func (*applicationStep) Doc() string { return "Run the application" }

func (s *applicationStep) Prepare(ctx context.Context, e *lab.Env) error {
	return s.day.runStep(ctx, e, s.day.writePast)
}

func (s *applicationStep) Do(ctx context.Context, e *lab.Env) error {
	d := s.day
	return d.runStep(ctx, e, func() {
		d.add(d.otherJobs, 2)
		d.work(d.application == busy || d.application == mixed, time.Now())
		if d.rand.IntN(4) == 0 {
			d.compact()
		}
		d.awaitProbe()
	})
}

func (d *day) writePast() {
	d.connect()
	if d.repair.needs == otherCluster {
		pick(d.rand, d.install, func() { d.add("other/%", 1+d.rand.IntN(40)) })()
		d.foreign = d.save("foreign.db")
		d.startEmpty()
	}
	if d.hasUsers {
		d.check(d.client.UserAddWithOptions(d.ctx, "root", "", &clientv3.UserAddOptions{NoPassword: true}))
		d.check(d.client.UserGrantRole(d.ctx, "root", "root"))
		d.check(d.client.AuthEnable(d.ctx))
	}

	deletes := d.application != idle && d.application != declared
	night := time.Now().Add(-8 * time.Hour)
	d.install()
	d.work(deletes, night)
	if d.layout.name == "kubernetes" { // its Leases date it
		d.night = d.save("night.db")
	} else {
		d.night = d.save(fmt.Sprint("etcd-", night.Unix(), ".db"))
	}
	var err error
	d.export, err = d.client.Get(d.ctx, "", clientv3.WithPrefix())
	d.must(err)
	if d.rand.IntN(3) == 0 {
		d.compact()
	}
	d.work(deletes, time.Now())
}

// repairStep repairs, and then has the real step hand over to a command that only names the snapshot.
type repairStep struct {
	gameday.Runbook
	day *day
}

func (s *repairStep) Do(ctx context.Context, e *lab.Env) error {
	d := s.day
	err := d.runStep(ctx, e, func() {
		d.repair.do(d)
		d.connect()
		d.work(d.application != idle, time.Now())
		if d.application == mixed {
			d.deleteOldest(d.otherJobs, 1)
		}
		d.awaitProbe()
	})
	if err != nil {
		return err
	}
	s.Command = []string{"true", d.night}
	return s.Runbook.Do(ctx, e)
}
