package docker

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"

	"github.com/etcdrill/etcdrill/lab/supervisor"
)

func TestAnotherProcessRestoresTheRestartPolicy(t *testing.T) {
	c := newMember("shop", "a", "a")
	c.HostConfig.RestartPolicy.Name = container.RestartPolicyAlways
	engine := newEngine(t, c)
	for range 2 {
		must(t, engine.open(t, "").members[0].Hold(t.Context()))
	}
	if c.State.Running || c.HostConfig.RestartPolicy.IsAlways() {
		t.Errorf("held: %+v, %v", c.State, c.HostConfig.RestartPolicy)
	}

	must(t, engine.open(t, "").members[0].Release(t.Context()))
	if !c.State.Running || !c.HostConfig.RestartPolicy.IsAlways() || len(engine.volumes) > 0 {
		t.Errorf("released: %+v, %v, volumes %v", c.State, c.HostConfig.RestartPolicy, engine.volumes)
	}
}

func TestAShortRunDuringAHoldIsNoticed(t *testing.T) {
	c := newMember("shop", "a", "a")
	m := newEngine(t, c).open(t, "").members[0]
	must(t, m.Hold(t.Context()))
	_, err := m.State(t.Context())
	must(t, err)

	restart(c)
	stopped(c)
	if _, err := m.State(t.Context()); err == nil {
		t.Error("it still counts as held")
	}
}

func TestTheToolContainerFollowsItsMemberAndIsRemoved(t *testing.T) {
	c := stopped(newMember("shop", "a", "a"))
	engine := newEngine(t, c)
	engine.isMinimal = true
	cluster := engine.open(t, "")
	m := cluster.members[0]
	findTool := func(network container.NetworkMode) string {
		t.Helper()
		_, err := m.State(t.Context())
		must(t, err)
		id, err := m.findTool(t.Context())
		must(t, err)
		if got := engine.tools[id].HostConfig.NetworkMode; got != network || len(engine.tools) != 1 {
			t.Fatalf("%d tool containers with the network %s, want one with %s", len(engine.tools), got, network)
		}
		return id
	}

	for _, shared := range engine.tools[findTool(noNetwork)].HostConfig.Mounts {
		if shared.Type == mount.TypeBind && !shared.ReadOnly {
			t.Errorf("it may write to %s", shared.Source)
		}
	}
	must(t, m.Release(t.Context()))
	first := findTool("container:shop-a")
	if findTool("container:shop-a") != first {
		t.Error("it was replaced without need")
	}
	restart(c)
	if findTool("container:shop-a") == first {
		t.Error("it has kept the network of an earlier run")
	}

	must(t, cluster.Close(t.Context()))
	if _, err := m.findTool(t.Context()); err == nil || len(engine.tools) > 0 {
		t.Errorf("%d tool containers after Close", len(engine.tools))
	}
}

func TestANamedToolImageIsTheOnlyOneTried(t *testing.T) {
	engine := newEngine(t)
	engine.isMinimal = true
	cluster := engine.open(t, "")
	cluster.options.ToolImage = "tools"
	if _, err := cluster.members[0].findTool(t.Context()); !errors.As(err, new(*supervisor.ToolImageError)) {
		t.Errorf("got %v", err)
	}
}

func TestMountsKeepTheirHostPathsUnlessTheyWouldHideSomething(t *testing.T) {
	o := object{InspectResponse: *newMember("shop", "a", "a")}
	want := map[string]string{"/data": "/srv/shop-a"}
	for _, c := range []struct{ source, inside, want string }{
		{source: "/ssd/wal", inside: "/data/member/wal", want: "/srv/shop-a/member/wal"},
		{source: "/tmp", inside: "/scratch", want: "/volumes/scratch"},
		{source: "/usr/lib/ssl", inside: "/ssl", want: "/volumes/ssl"},
		{source: `C:\certs`, inside: "/certs", want: "/volumes/certs"},
	} {
		o.Mounts = append(o.Mounts, container.MountPoint{Type: mount.TypeBind, Source: c.source, Destination: c.inside})
		want[c.inside] = c.want
	}
	for _, m := range o.listMounts(o.placeInTool) {
		if m.Host != want[m.Inside] {
			t.Errorf("%s is at %s, want %s", m.Inside, m.Host, want[m.Inside])
		}
	}
}

func TestCausesThatOnlyTheEngineKnowsHaveACommand(t *testing.T) {
	for command, cause := range map[string]func(*inspected){
		"docker unpause shop-a":       func(c *inspected) { c.State.Paused = true },
		"docker update --memory 512m": func(c *inspected) { stopped(c).State.OOMKilled = true },
		"docker start shop-a":         func(c *inspected) { stopped(c).State.Error = "port is already allocated" },
		"docker cp shop-a:/data":      func(c *inspected) { stopped(c).Mounts = nil },
	} {
		c := newMember("shop", "a", "a")
		c.HostConfig.Memory = 256 << 20
		cause(c)
		seen, err := newEngine(t, c).open(t, "").members[0].Inspect(t.Context())
		if !strings.Contains(fmt.Sprint(seen.Notes), command) {
			t.Errorf("want %s: %v, %v", command, seen.Notes, err)
		}
	}
}

func TestARestartLoopOfPodmanIsNoStop(t *testing.T) {
	c := stopped(newMember("shop", "a", "a"))
	c.HostConfig.RestartPolicy.Name = container.RestartPolicyAlways
	c.State.FinishedAt = time.Now().Add(time.Hour).Format(time.RFC3339)
	between, err := readObject(t.Context(), newEngine(t, c), c.ID)
	must(t, err)

	restart(c)
	stopped(c)
	if now, err := between.awaitRestart(t.Context()); err != nil || !now.isActive() {
		t.Errorf("it counts as stopped: %v", err)
	}
}
