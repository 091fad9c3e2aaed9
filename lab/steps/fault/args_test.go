package fault_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

func TestValid(t *testing.T) {
	m := on("m1")
	for _, c := range []struct {
		name string
		f    any
		want string // in the error; "" = none
	}{
		{"cut", &fault.Cut{Member: m, Shape: "isolate", Mode: "drop"}, ""},
		{"cut shape", &fault.Cut{Member: m, Shape: "half", Mode: "drop"}, "expected isolate, "},
		{"cut mode", &fault.Cut{Member: m, Shape: "isolate", Mode: "deny"}, "expected drop or reject"},
		{"cut one-way", &fault.Cut{Shape: "one-way", Mode: "drop", From: m}, "both `from` and `to`"},
		{"cut from", &fault.Cut{Shape: "ring", Mode: "drop", From: m}, "one-way only"},
		{"cut clients", &fault.Cut{Shape: "bridge", Mode: "drop", Clients: true}, "isolate and halves only"},
		{"slow", &fault.Slow{Member: m, Delay: 10 * time.Millisecond, Jitter: 5 * time.Millisecond}, ""},
		{"slow nothing", &fault.Slow{Member: m}, "a `delay` or a `loss`"},
		{"slow too little", &fault.Slow{Member: m, Delay: time.Millisecond}, "at least 5ms"},
		{"slow jitter", &fault.Slow{Member: m, Delay: 20 * time.Millisecond, Jitter: 20 * time.Millisecond}, "jitter"},
		{"slow all lost", &fault.Slow{Member: m, Loss: 1}, "0.001 to 0.999"},
		{"slow half a direction", &fault.Slow{From: m, Delay: time.Second}, "together"},
		{"slow direction and clients", &fault.Slow{From: m, To: m, Clients: true, Delay: time.Second}, "goes with `member`"},
		{"throttle", &fault.Throttle{Member: m, Rate: 1 << 20}, ""},
		{"throttle too fast", &fault.Throttle{Member: m, Rate: 1 << 30}, "4KiB to 1Gbit"},
		{"throttle nothing", &fault.Throttle{Member: m}, "either a rate, or a limit"},
		{"throttle both", &fault.Throttle{Member: m, Rate: 1 << 20, CPU: 0.1}, "either a rate, or a limit"},
		{"throttle the cpu of a link", &fault.Throttle{From: m, To: m, CPU: 0.1}, "about links"},
		{"throttle cpu and memory", &fault.Throttle{Member: m, CPU: 0.1, Memory: 1 << 30}, ""},
		{"throttle rate and memory", &fault.Throttle{Member: m, Rate: 1 << 20, Memory: 1 << 30}, "either a rate"},
		{"throttle the memory of a link", &fault.Throttle{From: m, To: m, Memory: 1 << 30}, "about links"},
		{"throttle memory without a unit", &fault.Throttle{Member: m, Memory: 512}, "at least 1MiB"},
		{"throttle to twenty cores", &fault.Throttle{Member: m, CPU: 20}, "1% to 800%"},
		{"overload prefix", &fault.Overload{Clients: 1, Kind: "puts", Prefix: "a/"}, "ranges"},
		{"overload", &fault.Overload{Clients: 1, Kind: "puts"}, ""},
		{"overload nobody", &fault.Overload{Kind: "puts"}, "1 to 5000"},
		{"overload size", &fault.Overload{Clients: 1, Kind: "puts", Size: 2 << 20}, "at most 1MiB"},
		{"overload kind", &fault.Overload{Clients: 1, Kind: "gets"}, "expected puts, "},
		{"slow-disk", &fault.SlowDisk{Member: m, File: "wal", Call: "sync", Delay: time.Second}, ""},
		{"slow-disk file", &fault.SlowDisk{Member: m, File: "snap", Call: "sync", Delay: time.Second}, "expected wal or db"},
		{"slow-disk call", &fault.SlowDisk{Member: m, File: "wal", Call: "read", Delay: time.Second}, "expected write or sync"},
		{"slow-disk delay", &fault.SlowDisk{Member: m, File: "wal", Call: "sync"}, "at least 5ms"},
		{"fail-disk", &fault.FailDisk{Member: m, File: "db", Call: "write", Error: "ENOSPC"}, ""},
		{"fail-disk error", &fault.FailDisk{Member: m, File: "db", Call: "write", Error: "EPERM"}, "expected EIO or ENOSPC"},
		{"corrupt", &fault.Corrupt{Member: m, What: "db-value", Key: "a"}, ""},
		{"corrupt what", &fault.Corrupt{Member: m, What: "snap"}, "db-empty, db-gone"},
		{"corrupt key", &fault.Corrupt{Member: m, What: "wal-gone", Key: "a"}, "db-value only"},
		{"clock-step", &fault.ClockStep{Member: m, By: time.Minute, Back: true}, ""},
		{"clock-step too small", &fault.ClockStep{Member: m, By: 5 * time.Second}, "10s to 2400h"},
		{"clock-step too far", &fault.ClockStep{Member: m, By: 9000 * time.Hour}, "10s to 2400h"},
		{"take-port", &fault.TakePort{Member: m, Port: "health"}, "expected client or peer"},
		{"certificate", &fault.Certificate{Member: m, Pair: "peer", How: "wrong-names"}, ""},
		{"certificate pair", &fault.Certificate{Member: m, Pair: "ca", How: "expired"}, "expected server, peer or client"},
		{"certificate how", &fault.Certificate{Member: m, Pair: "peer", How: "old"}, "expected expired, "},
		{"dns", &fault.DNS{Record: "server-srv", Change: "both-families"}, ""},
		{"dns server", &fault.DNS{Server: "down"}, ""},
		{"dns server and more", &fault.DNS{Server: "down", Member: m}, "expected alone"},
		{"dns server how", &fault.DNS{Server: "slow"}, "expected down"},
		{"dns nothing", &fault.DNS{Record: "address"}, "`record` and `change`"},
		{"dns record", &fault.DNS{Record: "mx", Change: "missing"}, "expected server-srv, client-srv or address"},
		{"dns change", &fault.DNS{Record: "client-srv", Change: "gone"}, "expected missing, "},
		{"dns change of an address", &fault.DNS{Record: "address", Change: "both-families"}, "expected missing, wrong or stale"},
		{"snapshot", &fault.Snapshot{Snapshot: "latest", What: "flip", Key: "a"}, ""},
		{"snapshot what", &fault.Snapshot{Snapshot: "latest", What: "bend"}, "flip, truncate, empty"},
		{"snapshot key", &fault.Snapshot{Snapshot: "latest", What: "gzip", Key: "a"}, "flip only"},
		{"snapshot store and member", &fault.Snapshot{Member: m, Snapshot: "a.db", Store: "/s", What: "gzip"}, "expected one of them"},
		{"snapshot elsewhere", &fault.Snapshot{Member: m, Snapshot: "../a.db", What: "gzip"}, "relative path"},
		{"certificate names of a client", &fault.Certificate{Member: m, Pair: "client", How: "wrong-names"}, "not tied to an address"},
	} {
		err := drill.Check(c.f)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v: expected %q", c.name, err, c.want)
		}
	}
}

// What cannot be broken is refused, and left alone.
//
//test:needs labs
func TestRefused(t *testing.T) {
	s := spec(3, 1)
	s.Quota = 0
	b := newBed(t, s)
	e := b.env("refused")
	m2 := lab.Selector{Text: "m2", Names: []string{"m2"}}
	spare := lab.Selector{Text: "m4", Names: []string{"m4"}}
	for _, c := range []struct {
		name string
		f    lab.Fault
		want string
	}{
		{"nobody", &fault.Crash{Member: on("leader")}, "not resolved"},
		{"a host without a member", &fault.Crash{Member: spare}, "nothing to break"},
		{"whom nobody revives", &fault.Crash{Member: m2, Revived: true}, "revive: true"},
		{"data that nothing brings back", &fault.Wipe{Member: m2, Revived: true}, "revive: true"},
		{"data of a host without a member", &fault.Wipe{Member: spare, Permanent: true}, "no data"},
		{"fill without a small quota", &fault.Fill{Member: m2}, "quota: 16MiB"},
		{"a ring of three", &fault.Cut{Shape: "ring", Mode: "drop", Member: m2}, "at least 4"},
		{"halves of one side", &fault.Cut{Shape: "halves", Mode: "drop", Member: lab.Selector{Text: "all", Names: []string{"m1", "m2", "m3"}}}, "can't be divided"},
		{"a value of an empty store", &fault.Corrupt{Member: m2, What: "db-value"}, "write one first"},
		{"a certificate of a host without a member", &fault.Certificate{Member: spare, Pair: "server", How: "expired"}, "nothing to break"},
		{"the value of a key that is not there", &fault.Corrupt{Member: m2, What: "db-value", Key: "no"}, "no value for \"no\""},
	} {
		err := c.f.Inject(t.Context(), e)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v: expected %q", c.name, err, c.want)
		}
	}
	by := *e
	by.Held = nil
	if err := (&fault.Overload{Clients: 1, Kind: "puts"}).Inject(t.Context(), &by); err == nil {
		t.Error("overload on a lab that stays is not refused")
	}
	none := *e
	none.Cluster = &lab.Cluster{Nodes: b.Nodes}
	for _, f := range []lab.Fault{&fault.Cut{Shape: "isolate", Mode: "drop", Member: m2}, &fault.SlowDisk{File: "wal", Call: "sync", Member: m2, Delay: time.Second}} {
		if err := f.Inject(t.Context(), &none); err == nil || !strings.Contains(err.Error(), "this lab cannot") {
			t.Errorf("%T without the ability: %v", f, err)
		}
	}
	// A member that is down already would prove any fault, so it is refused.
	b.member("m2").Etcd.Signal(t.Context(), "KILL")
	for _, f := range []lab.Fault{&fault.Crash{Member: m2}, &fault.Stop{Member: m2}, &fault.Pause{Member: m2}, &fault.FailDisk{Member: m2, File: "wal", Call: "write", Error: "EIO"},
		&fault.Certificate{Member: m2, Pair: "peer", How: "expired"}} {
		var unchanged *lab.UnchangedError
		if err := f.Inject(t.Context(), e); !errors.As(err, &unchanged) || !strings.Contains(err.Error(), "nothing to break") {
			t.Errorf("%T on a member that is down: %v", f, err)
		}
	}
	if rules, err := b.Links.Rules(context.Background()); err != nil || len(rules) > 0 {
		t.Errorf("what was refused left rules: %v, %v", rules, err)
	}
}
