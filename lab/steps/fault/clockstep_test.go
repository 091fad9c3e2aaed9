package fault

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// clocked is a host that is this machine, but for its clock: that is off by as
// many nanoseconds as a file says. One synchroniser runs on it.
type clocked struct{ testenv.Host }

// date knows the forms that the fault uses.
const date = `#!/bin/sh
dir=${0%/*}
now=$(/bin/date +%s%N)
off=$(cat "$dir/off")
case $1 in
+%s%N) echo $((now + off)) ;;
+%s.%N) echo "$(((now + off) / 1000000000)).$(printf %09d $(((now + off) % 1000000000)))" ;;
--set=@*.*)
	v=${1#--set=@}
	f=${v#*.}
	while [ "${f#0}" != "$f" ]; do f=${f#0}; done
	echo $((${v%.*} * 1000000000 + ${f:-0} - now)) >"$dir/off" ;;
--set=[+-]*.000\ seconds)
	v=${1#--set=}
	echo $((off + 1000000000 * ${v%.000 seconds})) >"$dir/off" ;;
--set=[+-]*\ seconds) # what it was off by, measured
	echo 0 >"$dir/off" ;;
*) echo "date: $1" >&2; exit 1 ;;
esac
echo "$1" >>"$dir/dates"
`

const systemctl = `#!/bin/sh
echo "$@" >>"${0%/*}/units"
[ "$1" = is-active ] || exit 0
shift
for unit; do
	case $unit in chrony.service) echo active ;; *) echo inactive ;; esac
done
`

func newClocked(t *testing.T) clocked {
	h := clocked{testenv.Host{Home: t.TempDir()}}
	for name, text := range map[string]string{"date": date, "systemctl": systemctl, "off": "0"} {
		if err := testenv.WriteProgram(filepath.Join(h.Home, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return h
}

func (h clocked) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	c.Argv = append([]string{"env", "PATH=" + h.Home + ":" + os.Getenv("PATH")}, c.Argv...)
	return h.Host.Run(ctx, c)
}

// off is how far its clock is from that of this machine.
func (h clocked) off(t *testing.T) time.Duration {
	t.Helper()
	text := testenv.ReadFile(t, filepath.Join(h.Home, "off"))
	ns, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(ns)
}

// booked is a dead man's switch that only remembers.
type booked struct {
	arm  func()
	undo [][]string
}

func (b *booked) Arm(_ context.Context, owner, host string, undo ...[]string) error {
	if owner != "step-1" || host != "m1" {
		return errors.New("armed by " + owner + " on " + host)
	}
	b.arm()
	b.undo = undo
	return nil
}

func (b *booked) Disarm(context.Context, string, string) error {
	b.undo = nil
	return nil
}

// The host itself sets a stepped clock right. The fault arms that before it steps the
// clock. It may run twice, and after a boot it leaves the clock alone.
func TestClockStepIsUndoneByTheHost(t *testing.T) {
	testenv.NeedsLinux(t, "its script reads /proc/uptime")
	ctx := t.Context()
	for _, f := range []*ClockStep{{Member: selector("m1"), By: 10 * time.Minute}, {Member: selector("m1"), By: 2400 * time.Hour, Back: true}} {
		h := newClocked(t)
		b := &booked{arm: func() {
			if off := h.off(t); off.Abs() > tolerance {
				t.Errorf("armed when the clock was off by %s already", off)
			}
		}}
		e := &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{{Name: "m1", Host: h}}, DeadMan: b}, Owner: "step-1"}
		prove := func(want lab.EffectState) {
			t.Helper()
			if p, err := f.Verify(ctx, e); err != nil || p.State != want {
				t.Errorf("%s: %v (%v), want %s", p.State, p.Evidence, err, want)
			}
		}
		undo := func() {
			t.Helper()
			for _, argv := range b.undo {
				if out, err := h.Run(ctx, lab.Cmd{Argv: argv}); err != nil {
					t.Errorf("%v: %s", err, out.Stderr)
				}
			}
		}
		if err := f.Inject(ctx, e); err != nil {
			t.Fatal(err)
		}
		if h.off(t) != f.offset() || len(b.undo) != 2 || !slices.Equal(b.undo[1], []string{"systemctl", "start", "chrony.service"}) {
			t.Fatalf("off by %s, want %s; undo: %q", h.off(t), f.offset(), b.undo)
		}
		prove(lab.Active)

		was := b.undo[0][4]
		b.undo[0][4] = "another-boot"
		undo()
		if h.off(t) != f.offset() {
			t.Errorf("after another boot the clock was set, it is off by %s", h.off(t))
		}
		b.undo[0][4] = was
		undo()
		if off := h.off(t); off.Abs() > tolerance {
			t.Errorf("undone, and off by %s", off)
		}
		prove(lab.Healed)
		undo()
		dates, err := os.ReadFile(filepath.Join(h.Home, "dates"))
		if err != nil || strings.Count(string(dates), "--set=@") != 1 {
			t.Errorf("set again though it was right: %s (%v)", dates, err)
		}

		// Whoever heals later finds nothing to step, and disarms.
		for range 2 {
			if err := f.Heal(ctx, e); err != nil {
				t.Error(err)
			}
		}
		if b.undo != nil || h.off(t).Abs() > tolerance {
			t.Errorf("healed: armed %q, off by %s", b.undo, h.off(t))
		}
		units, err := os.ReadFile(filepath.Join(h.Home, "units"))
		if err != nil || !strings.Contains(string(units), "stop chrony.service\nstart chrony.service") {
			t.Errorf("synchronisers: %s (%v)", units, err)
		}

		// And while etcdrill still runs.
		if err := f.Inject(ctx, e); err != nil {
			t.Fatal(err)
		}
		prove(lab.Active)
		if err := f.Heal(ctx, e); err != nil || b.undo != nil {
			t.Errorf("%v, armed: %q", err, b.undo)
		}
		prove(lab.Healed)
	}
}
