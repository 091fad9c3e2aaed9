package gameday

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Options are what the team has chosen.
type Options struct {
	// Candidates has one disaster, unless it is a surprise.
	Candidates []Kind
	// Window is the time within which a surprise strikes. It is 0 otherwise.
	Window     time.Duration
	Runbook    []string      // empty: a person repairs
	Limit      time.Duration // for the repair
	Alerts     AwaitAlerts   // not used without a URL
	Accept     []string
	Objectives []string // expectations such as "rto <= 5m"

	Routine      []string // see Recovered
	SnapshotTime string
}

// Draw chooses the disaster, and how long to wait for it.
func (o Options) Draw(seed uint64) (Kind, time.Duration) {
	r := rand.New(rand.NewPCG(seed, 0))
	kind := o.Candidates[r.IntN(len(o.Candidates))]
	return kind, time.Duration(r.Float64() * float64(o.Window)).Round(time.Millisecond)
}

// WriteDrill writes the drill for a cluster.
func (o Options) WriteDrill(seed uint64, spec lab.Spec) string {
	kind, wait := o.Draw(seed)
	var text strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&text, format+"\n", args...) }

	line("apiVersion: %s\nkind: %s\nname: %s\ntitle: %q", lab.APIVersion, lab.Kind, lab.GameDay, kind.Title)
	line("cluster: {members: %d}", spec.Members)
	line("# Only the probe writes. It never uses a key twice, so every loss shows.")
	line("load: {clients: 1, rate: 2/s, min-rate: 0.01/s, reads: 1, deletes: 0, txns: 0,")
	line("  probe: 100ms, backoff: 100ms, timeout: %s, warmup: 3s, watch: false}", 2*time.Second+2*spec.Election)
	line("steps:")
	if spec.Target().CanDestroy {
		line("  - {do: seed, count: 100}")
	}
	if wait > 0 {
		line("  - {do: wait, for: %s}", wait)
	}
	line("  - {break: disaster, kind: %s, member: %s, within: 10m}", kind.Name, kind.victims)

	// Alerts are there to call the person, so a surprise isn't held for them.
	isOnCall := o.Window > 0 && len(o.Runbook) == 0
	if !isOnCall {
		o.writeAlerts(line, o.Alerts.Limit)
	}
	line("  - {do: runbook, command: %s, limit: %s}", formatList(o.Runbook), o.Limit)
	if isOnCall {
		o.writeAlerts(line, 0)
	}
	if kind.harm == slowed || kind.harm == cutOff { // no repair of etcd could end these
		line("  - heal: disaster")
	}
	line("  - {check: recovered, %s}", o.formatAcceptance())
	line("expect: %s", formatList(append([]string{"undone >= 0"}, o.Objectives...)))
	line("end: {skip: the last step has checked more}")
	return text.String()
}

func (o Options) writeAlerts(line func(string, ...any), limit time.Duration) {
	a := o.Alerts
	if a.URL == "" {
		return
	}
	line("  - do: await-alerts\n    url: %q\n    expect: %s\n    limit: %s", a.URL, formatList(a.Expect), limit)
	if a.Tenant != "" {
		line("    tenant: %q", a.Tenant)
	}
	if a.SecretFile != "" {
		line("    secret-file: %q", a.SecretFile)
	}
}

func (o Options) formatAcceptance() string {
	text := "accept: " + formatList(o.Accept)
	if len(o.Routine) > 0 {
		text += ", routine: " + formatList(o.Routine)
	}
	if o.SnapshotTime != "" {
		text += ", snapshot-time: " + strconv.Quote(o.SnapshotTime)
	}
	return text
}

func formatList(items []string) string {
	var quoted []string
	for _, item := range items {
		quoted = append(quoted, strconv.Quote(item))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
