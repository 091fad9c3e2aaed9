package containers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func TestAnUnreadableRecordReleasesNothing(t *testing.T) {
	check := ruletest.Phrases(t)
	ctx := t.Context()
	s := newFakeSite(t, 1)
	must(t, s.service.Stop(ctx))
	journal := filepath.Join(operation.JournalDir(s.Bare()), "repair.ndjson")
	must(t, os.MkdirAll(journal, 0o700))
	check("no end without the journal", s.close(ctx), "is a directory")
	check("no change", ruletest.Show(s.Change(ctx, gate.Files)), "is a directory")
	check("no reading", ruletest.Show(s.Read(ctx)), "is a directory")
	must(t, os.Remove(journal))

	must(t, (&linux.Record{Dir: s.changeDir()}).Write())
	records, err := filepath.Glob(filepath.Join(s.changeDir(), "*.json"))
	must(t, err)
	must(t, os.WriteFile(records[0], []byte("torn"), 0o600))
	check("no end without the record", s.close(ctx), "error:")
	must(t, os.WriteFile(journal, []byte(`{"mark":"plan","name":"repair"}`+"\n"), 0o600))
	check("no resume either", ruletest.Show(s.findUnfinished()), "error:")
	check("the member stays held", s.first.state.Held, "true")

	check("one that was read is no worry", s.reportUnreadHolds(ctx), "false")
	s.members[0].last = reading{}
	s.first.setState(supervisor.ContainerState{})
	s.first.refuse("State", io.EOF)
	check("an unknown one may be held", s.reportUnreadHolds(ctx), "true")
	check("it is not taken for settled", ruletest.Show(s.members[0].awaitFinalEtcd(ctx, 0)), "EOF")
}

func TestADrillClaimsOnlyKeysThatItHasCounted(t *testing.T) {
	p, rules := newRulePlatform(t)
	ctx := t.Context()
	d := &Driver{Site: p.site}
	d.changed, _ = p.openChange()
	defer func() { must(t, p.site.Leave(ctx)) }()
	isClaimed := func(err error) string {
		_, missing := os.Stat(d.claimFile())
		return fmt.Sprint(lab.VerdictOf(err), ", claimed ", missing == nil)
	}
	interrupted, cancel := context.WithCancel(ctx)
	cancel()
	rules.Check("they can't be counted", isClaimed(d.claimKeys(interrupted, d.changed)), "error, claimed false")
	must(t, os.WriteFile(d.claimFile(), nil, 0o600))
	rules.Check("they can't be removed", isClaimed(d.removeKeys(interrupted)), "error, claimed true")
	rules.Check("a refusal is no failed drill", p.refusing("CheckFaults", func(ctx context.Context) error {
		d.holds = true
		_, err := d.CheckDrills(ctx, nil)
		return err
	}), "error: nothing was changed")

	m := p.site.members[0]
	m.last.StartLog = `{"msg":"starting an etcd server","etcd-version":"3.5.9"}`
	rules.Check("the version in its first lines", watcher{m}.ReadEtcdVersion(ctx, nil), "3.5.9")
	start := settings.Start{CA: "/ca", Cert: "/crt", Key: "/key"}
	d.changed.TLS = &tls.Config{}
	node := m.NewNode(d.changed, d.changed.Nodes[0].Etcd, nil)
	must(t, p.site.fillWorkDir(ctx, node, start))
	rules.Check("with TLS it has a directory of certificates", p.read("volume/.etcdrill/pki"), "is a directory")
	p.remove("volume/.etcdrill/pki")
	p.write("volume/.etcdrill/pki", "")
	rules.Check("or fails", lab.VerdictOf(p.site.fillWorkDir(ctx, node, start)), "error")
	p.write("volume/.etcdrill/"+supervisor.HeldFile+"/file", "")
	hit := &drilled{service: &service{watcher: watcher{m}, node: node}}
	rules.Check("no fault without a note of the hold", p.outcome(lab.VerdictOf(hit.Stop(ctx))), "error; held false")
	p.remove("volume/.etcdrill/" + supervisor.HeldFile)

	p.peerPort.Close()
	p.remove("volume/data")
	s := &m.known().server
	must(t, m.readVolatile(ctx, s))
	rules.Check("an etcd that has ended has no deleted files", s.Volatile, "^{}")
}

func TestAPortIsAsOldAsItsContainerOnlyAfterTheScript(t *testing.T) {
	check := ruletest.Phrases(t)
	now := time.Now()
	var w portWatch
	observe := func(age time.Duration, state supervisor.ContainerState) time.Duration {
		state.Started = now.Add(-age)
		return w.observe(state, true, true, now)
	}
	check("a first run", observe(time.Minute, supervisor.ContainerState{}), "^1m0s")
	check("a later script may take longer", observe(2*time.Minute, supervisor.ContainerState{Restarts: 1}), "^0s")
	check("a clock that is ahead", w.observe(supervisor.ContainerState{Started: now.Add(time.Hour)}, true, false, now), "^0s")
}

func TestARefoundingIsReportedForADay(t *testing.T) {
	check := ruletest.Phrases(t)
	now := time.Now()
	count := func(newer, ago time.Duration) int {
		wiped := origin{volume: now.AddDate(0, -1, 0), joined: now.Add(-ago)}
		founder := origin{volume: wiped.volume.Add(newer), isFounder: true}
		return len(explainRefounding(wiped, []origin{wiped, founder, founder}, now))
	}
	check("a day", count(time.Hour, 24*time.Hour), "^1")
	check("longer", count(time.Hour, 25*time.Hour), "^0")
	check("volumes of one installation", count(10*time.Second, time.Hour), "^0")
}

func TestAnInterruptEndsAnUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		upload, cancel := outliveDeadline(ctx, time.Hour)
		defer cancel()
		interrupt()
		<-upload.Done()
		ruletest.Phrases(t)("its end", upload.Err(), "canceled")
	})
}

func TestAnEtcdThatComesLateGetsTimeToProveItself(t *testing.T) {
	check := ruletest.Phrases(t)
	check("a script within its limit", hasFailedToStart(false, scriptLimit, scriptLimit), "false")
	check("one beyond it", hasFailedToStart(false, scriptLimit+1, 0), "true")
	check("an etcd at the last moment", hasFailedToStart(true, shortLife, scriptLimit+2*shortLife), "false")
	check("one that is always young", hasFailedToStart(true, 0, time.Minute), "true")
}

func TestAnInterruptIsNotBlamedOnThePlatform(t *testing.T) {
	c := &fakeContainer{refusals: map[string]error{"State": errors.New("a rollout")}}
	m := newMember(&Site{}, c.replica())
	m.Host = host.New(host.Options{Start: func(context.Context) (*host.Process, error) { return nil, context.Canceled }})
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	_, err := onVolume{member: m}.Run(ctx, lab.Cmd{Argv: []string{"true"}})
	ruletest.Phrases(t)("its error", err, "canceled", "!rollout")
}
