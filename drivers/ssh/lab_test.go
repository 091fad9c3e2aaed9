package ssh_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/drivertest"
	"github.com/etcdrill/etcdrill/drivers/local/tools"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// inventory is the environment variable with the inventory of four machines on
// which this may do what it likes.
const inventory = "ETCDRILL_TEST_INVENTORY"

// The hosts run the binary that users run: that of the tests is not static.
func newDriver() lab.Driver {
	return ssh.New(ssh.Options{Binary: os.Getenv("ETCDRILL_BINARY"), Inventory: os.Getenv(inventory), Drill: "test"})
}

func TestMain(m *testing.M) {
	if handled, code := tools.Main(os.Args); handled {
		os.Exit(code)
	}
	os.Exit(drivertest.Main(m, newDriver))
}

// needsMachines skips a test where there is nothing to try it on.
func needsMachines(t *testing.T) {
	t.Helper()
	for _, name := range []string{inventory, "ETCDRILL_BINARY"} {
		if os.Getenv(name) != "" {
			continue
		}
		if testenv.Requires(ssh.Name) {
			t.Fatalf("%s=%s, and yet: %s is not set", drivertest.Must, os.Getenv(drivertest.Must), name)
		}
		t.Skipf("no machines to try it on: set %s", name)
	}
}

//test:needs ssh
func TestDriver(t *testing.T) {
	needsMachines(t)
	drivertest.Run(t, newDriver)
}

// TestPowerOfMachines switches a host of a lab off and on, twice each.
//
//test:needs ssh
func TestPowerOfMachines(t *testing.T) {
	needsMachines(t)
	d := newDriver()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if why := d.Capabilities(ctx)[lab.CapPower]; why != "" {
		t.Skip(why)
	}
	c, err := d.Up(ctx, "power-test", lab.Spec{Members: 1, TLS: "mutual", Peers: "lab", Heartbeat: 50 * time.Millisecond, Election: 500 * time.Millisecond})
	testenv.Must(t, err)
	defer func() { testenv.Must(t, d.Down(ctx, c.ID)) }()
	h, power := c.Hosts()[0], c.Nodes[0].Power
	boot := func() string {
		t.Helper()
		out, err := h.Run(ctx, lab.Cmd{Argv: []string{"stat", "-c", "%Y", "/proc/1"}, Dir: "/"})
		testenv.Must(t, err)
		return string(out.Stdout)
	}
	testenv.Must(t, lab.WriteFile(ctx, h, "kept", 0o600, []byte("on disk")))
	first := boot()
	running := make(chan error)
	go func() {
		_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sleep", "600"}})
		running <- err
	}()
	time.Sleep(200 * time.Millisecond) // so that it has started; nothing depends on it
	testenv.Must(t, power.PowerOff(ctx))
	if err := <-running; err == nil || ctx.Err() != nil {
		t.Errorf("a command on a host without power: %v", err)
	}
	testenv.Must(t, power.PowerOff(ctx))
	short, stop := context.WithTimeout(ctx, 2*time.Second)
	defer stop()
	if _, err := h.Run(short, lab.Cmd{Argv: []string{"true"}}); err == nil {
		t.Error("a host without power runs commands")
	}
	testenv.Must(t, power.PowerOn(ctx))
	testenv.Must(t, power.PowerOn(ctx))
	if boot() == first {
		t.Error("it was never off")
	}
	if data, err := lab.ReadFile(ctx, h, "kept"); err != nil || string(data) != "on disk" {
		t.Errorf("%q, %v", data, err)
	}
}
