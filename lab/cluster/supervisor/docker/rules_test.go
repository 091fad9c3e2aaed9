package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
)

func echoInTool(m *member, ctx context.Context) any {
	var out bytes.Buffer
	err := m.Exec(ctx, []string{"cat"}, strings.NewReader("abc"), &out, nil)
	return ruletest.Show(out.String(), err)
}

func inspectMember(m *member, ctx context.Context) any {
	seen, err := m.Inspect(ctx)
	seen.Manager = nil
	seen.Command = found.Command{}
	seen.Supervision = found.Supervision{Definition: filepath.Base(seen.Supervision.Definition)}
	return ruletest.Show(seen, err)
}

func readMemberState(m *member, ctx context.Context) any { return ruletest.Show(m.State(ctx)) }
func holdMember(m *member, ctx context.Context) any      { return m.Hold(ctx) }

func TestAContainerIsReadAsTheEngineHasIt(t *testing.T) {
	rules := ruletest.Open(t)
	for _, c := range [][2]string{
		{"State: {OOMKilled: true}, Config: {User: '1001:0'}", "{Address:127.0.0.1 User:1001"},
		{"State: {Running: false, Paused: true}", "docker unpause"},
		{"State: {Restarting: true, OOMKilled: true}, HostConfig: {RestartPolicy: {Name: always}}", "free memory"},
		{"State: {Running: false, Restarting: true, OOMKilled: true}, HostConfig: {Memory: 209715200}", "docker update --memory 400m"},
		{"State: {Running: false, Error: no port, ExitCode: 128}", "started: no port Fix:[# solve that first docker start shop-a]"},
		{"State: {Running: false}, Mounts: []", "keep its files: docker cp shop-a:/data"},
		{"State: {Running: false}, HostConfig: {RestartPolicy: {Name: always}}", "{Held:true Started"},
		{"NetworkSettings: {Networks: {z: {IPAddress: 192.0.2.1}}}", "Address:192.0.2.1"},
		{"NetworkSettings: {Networks: {a: {IPAMConfig: {}}, z: {IPAMConfig: {IPv4Address: 192.0.2.2}}}}", "Address:192.0.2.2"},
		{"Config: {User: etcd}", "can't look up its user"},
	} {
		e := newEngine(t).with(c[0])
		rules.Check(c[0], e.ask(nil, inspectMember)+"\n"+e.ask(nil, readMemberState), c[1])
	}
	rules.Sweep("a script and a named user", func(calls *ruletest.Calls) any {
		e := newEngine(t, withFile(t, newMember("shop", "a", "a"))...).with("Path: /run.sh, Config: {User: etcd, Tty: true}")
		e.files = map[string]string{"/etc/passwd": "->/passwd", "/passwd": "root:x:0:0\netcd:x\netcd:x:70:70\n"}
		e.log = `{"msg":"Running: ","args":["etcd"]}`
		return e.ask(calls, inspectMember)
	}, "User:70", "compose.yaml", "log 2019-12-31T23:59:58Z.", "?log")
	rules.Sweep("its log", func(calls *ruletest.Calls) any {
		e := newEngine(t)
		e.log = "a line"
		return e.ask(calls, func(m *member, ctx context.Context) any { return ruletest.Show(m.Log(ctx, 5)) })
	}, "a line")
	rules.Sweep("its state", func(calls *ruletest.Calls) any { return newEngine(t).ask(calls, readMemberState) }, "Running:true")
	rules.Sweep("an error is not an empty engine", func(calls *ruletest.Calls) any {
		e := newEngine(t)
		e.calls = calls
		return e.ask(nil, readMemberState)
	}, "!log")

	e := newEngine(t).with(`HostConfig: {Mounts: [{Target: /x, VolumeOptions: {Subpath: x}}, {Target: /ro},
		{Target: /v, VolumeOptions: {Subpath: sub}}]}, Mounts: [{Type: volume, Name: v, Source: /vol, Destination: /v, RW: true},
		{Type: bind, Source: /wal, Destination: /v/wal, RW: true}, {Type: bind, Source: /usr, Destination: /ro},
		{Type: bind, Source: '/a:b', Destination: /t/colon, RW: true}, {Type: tmpfs, Destination: /t},
		{Type: bind, Source: /dev/shm, Destination: /shm, RW: true}, {Type: bind, Source: /wal, Destination: /again, RW: true},
		{Type: bind, Source: relative, Destination: /r, RW: true}, {Type: bind, Source: /tmp, Destination: /scratch}]`)
	var shared container.HostConfig
	o := object{InspectResponse: *e.first}
	o.shareMounts(&shared)
	rules.Check("mounts never hide each other", ruletest.Show(shared, o.listMounts(o.placeInTool)),
		"/wal:/vol/sub/wal", "/volumes/ro", "/volumes/again", "/volumes/scratch", "relative:/volumes/r")
}

func TestContainersAreOneClusterOnlyIfTheyExpectEachOther(t *testing.T) {
	rules := ruletest.Open(t)
	describe := func(m *member, ctx context.Context) any {
		at := m.cluster.Describe()
		return ruletest.Show(at.Services, at.Title, at.Flags, m.cluster.FitsHost(), ruletest.Show(m.cluster.Check(ctx)))
	}
	check := func(rule string, e *fakeEngine, unit string, phrases ...string) {
		t.Helper()
		e.options.Unit = unit
		rules.Check(rule, e.ask(nil, describe), phrases...)
	}
	for _, fields := range []string{
		"Image: pg", "Path: etcdctl", "Path: sleep, Args: []", "Args: [grpc-proxy]",
		"HostConfig: {AutoRemove: true}", "HostConfig: {NetworkMode: host}",
		"Config: {Labels: {io.kubernetes.pod.uid: x}}", "Config: {Labels: {com.docker.compose.oneoff: 'True'}}",
		"Args: ['--initial-advertise-peer-urls=http://192.0.2.1:2380'], HostConfig: {PortBindings: {2380/tcp: [{HostPort: '2380'}]}}",
	} {
		check(fields, newEngine(t).with(fields), "", "no cluster")
	}
	check("it has just gone", newEngine(t).refusing("inspect", errdefs.ErrNotFound), "", "no cluster")
	check("the engine fails once", newEngine(t).refusing("list", errdefs.ErrInternal), "", "[shop-a]")
	check("its peers are elsewhere", newEngine(t, newMember("shop", "a", "a", "b")), "", "no cluster")
	check("a port beside its own name", newEngine(t).with("HostConfig: {PortBindings: {2380/tcp: [{HostPort: '2380'}]}}"), "", "[shop-a]")
	e := newEngine(t).with("Args: [], HostConfig: {NetworkMode: host}, Config: {Env: [ETCD_DISASTER_RECOVERY=yes]}")
	e.host, e.options.ToolImage = "unix:///run/docker.sock", "mine"
	check("a single member on loopback", e, "", "container shop-a [--unit shop --tool-image mine] true ok")

	pair := func(project string, peers ...string) *fakeEngine {
		return newEngine(t, newMember(project, "a", peers...), newMember(project, "b"))
	}
	check("one expects the other", pair("", "b"), "", "containers -a and -b", "--unit -a")
	check("by the name of its container", pair("shop", "shop-b"), "", "Compose project shop")
	check("the later one expects the first", newEngine(t, newMember("shop", "a"), newMember("shop", "b", "a")), "", "[shop-a shop-b]")
	check("neither does", pair("shop"), "shop", "several etcd clusters", "--unit shop-b")
	check("a member was removed", pair("shop", "b", "c"), "", "false ok")
	check("it may be on another host", pair("shop", "b", "c").with("HostConfig: {NetworkMode: host}"), "", "is no part of")
	e = pair("", "b")
	e.first.NetworkSettings.Networks = map[string]*network.EndpointSettings{"other": {}}
	check("they share no network", e, "", "several etcd clusters")
	e = pair("shop").with("Config: {Env: [ETCD_DISCOVERY_SRV=one]}")
	check("one has a discovery", e, "", "several etcd clusters")
	e.containers[1].Config.Env = e.first.Config.Env
	check("both have it", e, "", "[shop-a shop-b]")
	e = pair("shop", "b", "c")
	e.containers = append(e.containers, newMember("other", "c"))
	check("a namesake in another network", e, "shop", "false ok")
	check("a member in another project", e.with("NetworkSettings: {Networks: {other: {}}}"), "shop", "is no part of")

	e = newEngine(t, stopped(newMember("shop", "a")), stopped(newMember("shop", "a")))
	e.with("Id: old, Name: /old, State: {StartedAt: '2019-01-01T00:00:00Z'}")
	check("the later container is the member", e, "", "[shop-a]")
	check("unless the other one is named", e, "old", "[old]")
	check("or runs", e.with("State: {Running: true}"), "", "[old]")
	check("the same data in another project", e.with("Config: {Labels: {com.docker.compose.project: x}}"), "", "[old]")
	check("other data there", e.with("Mounts: [{Type: bind, Source: /x, Destination: /data}]"), "", "several")
	e.containers[1].Mounts = nil
	check("no volumes", e.with("Mounts: []"), "", "several")
	check("the same URL in one project", e.with("Config: {Labels: {com.docker.compose.project: shop}}"), "", "[old]")
	e.containers[1].Args = nil
	check("loopback says nothing", e.with("Args: []"), "", "several")

	e = newEngine(t, withFile(t, newMember("shop", "a"), stopped(newMember("shop", "d")))...)
	check("a service that has left the file", e, "", "[shop-a]")
	check("it can be named", e, "shop-d", "[shop-d]")
	for _, text := range []string{"{include: [x], services: {a: {}}}", "{}", "["} {
		testenv.Must(t, os.WriteFile(filepath.Join(e.first.Config.Labels[projectLabel+".working_dir"], "compose.yaml"), []byte(text), 0o600))
		check("it may be in another file", e, "", "several")
	}
	e = newEngine(t, withFile(t, newMember("shop", "a", "d"), stopped(newMember("shop", "d")))...)
	check("it is still expected", e, "", "[shop-a shop-d]")
	rules.Mask(` --project-directory.* up`, " up")
	e = newEngine(t, withFile(t, newMember("shop", "a", "b"))...).with("Config: {Labels: {com.docker.compose.version: '1.29'}}")
	e.host = "unix:///run/docker.sock"
	check("a service without a container", e, "", "false fail: service b", "docker-compose -p shop up --no-start --no-deps b")
}

func TestAToolContainerFollowsItsMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := ruletest.Open(t)
		tools := func(e *fakeEngine, call func(*member, context.Context) any) string {
			return fmt.Sprintf("%s, after %d: %s", e.ask(nil, call), len(e.created), strings.Join(e.created, "; "))
		}
		twice := func(e *fakeEngine, between func(*member)) string {
			return tools(e, func(m *member, ctx context.Context) any {
				echoInTool(m, ctx)
				between(m)
				readMemberState(m, ctx)
				return echoInTool(m, ctx)
			})
		}
		restarted := func(e *fakeEngine, ago time.Duration) string {
			return twice(e, func(*member) { e.first.State.StartedAt = time.Now().Add(-ago).Format(time.RFC3339Nano) })
		}
		rules.Sweep("a command", func(calls *ruletest.Calls) any { return newEngine(t).ask(calls, echoInTool) }, "abc")
		rules.Check("one serves all commands", twice(newEngine(t), func(*member) {}), "after 1", "container:shop-a", "[/cache:]")
		rules.Check("a new run gets a new one", restarted(newEngine(t), 4*time.Second), "after 2")
		rules.Check("a short run doesn't", restarted(newEngine(t), 3*time.Second), "after 1")
		rules.Check("nor the host's network", restarted(newEngine(t).with("Args: [], HostConfig: {NetworkMode: host}"), time.Hour), "after 1")
		rules.Check("nor a stopped member", restarted(newEngine(t).with("State: {Running: false}"), time.Hour), "after 1", " none ")
		rules.Check("a new container does", twice(newEngine(t), func(m *member) { m.tool.member = "old" }), "after 2")
		rules.Check("one that has ended is replaced", twice(newEngine(t), func(m *member) {
			m.tool.input.Close()
			synctest.Wait()
		}), "after 2")
		rules.Check("not after the end", twice(newEngine(t), func(m *member) { testenv.Must(t, m.close(t.Context())) }), "has ended, after 1")

		failing := func(why string) *fakeEngine { return newEngine(t).refusing("start tool", errors.New(why)) }
		rules.Check("Docker's snap", tools(failing("operation not permitted"), echoInTool), "abc", " [label=disable]")
		rules.Check("an image that can't be used", tools(failing("mount /lib: no"), echoInTool), "abc, after 2")
		for _, change := range []func(*inspected){restart, func(c *inspected) { stopped(c) }} {
			e := failing("no such network")
			e.onCall = func(call string) {
				if call == "start tool" {
					change(e.first)
				}
			}
			rules.Check("the member ends meanwhile", tools(e, echoInTool), "abc", " none ")
		}
		rules.Check("that can't be why", tools(failing("no").with("State: {Running: false}"), echoInTool), "error:", "after 1")
		rules.Check("data is never left out",
			tools(newEngine(t).refusing("create", errors.New("etcdrill-tool-shop-a")), echoInTool), "error:")
		e := newEngine(t)
		e.exitCode = 3
		rules.Check("a command fails", e.ask(nil, echoInTool), "exit code 3")
		e = newEngine(t)
		e.greeting = "awk is missing"
		rules.Check("each source is tried once", twice(e, func(*member) {}), "awk is missing", "after 3")
		e.options.ToolImage = "mine"
		t.Setenv("DOCKER_CONFIG", t.TempDir())
		rules.Check("a given image is pulled", e.refusing("image", errdefs.ErrNotFound).ask(nil, echoInTool), "image mine", "no registry")

		rules.Sweep("only what nobody uses is removed", func(calls *ruletest.Calls) any {
			e := newEngine(t).refusing("remove used", errdefs.ErrConflict)
			e.leftOver = []container.Summary{{ID: "busy", State: "running"}, {ID: "ended", State: "exited"}, {ID: "old", State: "created"},
				{ID: "new", State: "created", Created: time.Now().Unix()}}
			return e.ask(calls, func(m *member, ctx context.Context) any { return m.cluster.Close(ctx) })
		}, "ok\ncalls: list; remove ended; remove old; volumes", "?remove ended", "?remove old")
	})
}

func TestAHeldContainerStaysStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := ruletest.Open(t)
		const always = "HostConfig: {RestartPolicy: {Name: always}}"
		rules.Sweep("a hold and its release", func(calls *ruletest.Calls) any {
			e := newEngine(t).with(always)
			return e.ask(nil, func(m *member, ctx context.Context) any {
				echoInTool(m, ctx)
				e.calls = calls
				if err := m.Hold(ctx); err != nil {
					return err
				}
				return errors.Join(m.LeaveStopped(ctx), m.Release(ctx))
			})
		}, "create etcdrill-held-shop-a; policy unless-stopped; stop", "start tool; remove tool1")
		rules.Sweep("another policy stays", func(calls *ruletest.Calls) any { return newEngine(t).ask(calls, holdMember) }, "!policy")
		e := newEngine(t)
		e.onCall = func(string) { restart(e.first) }
		rules.Check("something restarts it", e.ask(nil, holdMember), "doesn't stay stopped")

		podman := func(fields string) *fakeEngine {
			e := newEngine(t).with(fields)
			e.product = "Podman Engine"
			e.first.State.FinishedAt = time.Now().Format(time.RFC3339Nano)
			return e
		}
		timed := func(m *member, ctx context.Context) any {
			start := time.Now()
			return fmt.Sprint(readMemberState(m, ctx), " after ", time.Since(start), " ", m.cluster.docker())
		}
		rules.Sweep("Podman may ignore a stop", func(calls *ruletest.Calls) any { return podman("").ask(calls, holdMember) }, "ok")
		rules.Check("it runs", podman(always).ask(nil, timed), "after 0s podman")
		rules.Check("nothing restarts it", podman("State: {Running: false}").ask(nil, timed), "after 0s")
		rules.Check("it stays stopped", podman(always+", State: {Running: false}").ask(nil, timed), "Held:true", "after 10s")
		rules.Sweep("it is between two runs", func(calls *ruletest.Calls) any {
			e := podman(always + ", State: {Running: false}")
			e.onCall = func(string) { e.first.State.StartedAt += "x" }
			return e.ask(calls, timed)
		}, "{Retries:true")
	})
}
