package docker

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"
	"sigs.k8s.io/yaml"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
)

// ruleEngine is a fakeEngine that records its requests. Its images have a shell.
type ruleEngine struct {
	*fakeEngine
	t        *testing.T
	first    *inspected
	options  Options
	calls    *ruletest.Calls
	host     string
	product  string
	greeting string
	log      string
	files    map[string]string // "->" begins the target of a link
	refusals map[string]error  // of the next such call
	onCall   func(call string)
	leftOver []container.Summary
	exitCode int
	polls    int
	created  []string
}

func newRuleEngine(t *testing.T, containers ...*inspected) *ruleEngine {
	if len(containers) == 0 {
		containers = append(containers, newMember("shop", "a", "a"))
	}
	e := &ruleEngine{fakeEngine: newEngine(containers...), t: t, first: containers[0], host: "unix:///fake.sock", greeting: toolReady}
	e.refusals = map[string]error{}
	e.onCall = func(string) {}
	return e
}

// with sets fields of the first container, in YAML.
func (e *ruleEngine) with(fields string) *ruleEngine {
	must(e.t, yaml.Unmarshal([]byte("{"+fields+"}"), e.first))
	return e
}

func (e *ruleEngine) refusing(call string, err error) *ruleEngine {
	e.refusals[call] = err
	return e
}

// ask opens the cluster, and records the requests of one call to its first member.
func (e *ruleEngine) ask(calls *ruletest.Calls, call func(*member, context.Context) any) string {
	e.options.Engine = e
	e.options.Say = func(string) {}
	c, err := Open(e.t.Context(), e.options)
	if c == nil || err != nil {
		return ruletest.Show("no cluster", err)
	}
	e.calls = calls
	result := ruletest.Show(call(c.members[0], e.t.Context()))
	e.calls = nil
	must(e.t, c.Close(e.t.Context()))
	return result
}

func (e *ruleEngine) note(call string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	defer delete(e.refusals, call)
	e.onCall(call)
	return cmp.Or(e.calls.Add("%s", call), e.refusals[call])
}

func passOn[O, R any](e *ruleEngine, call string, request func(context.Context, string, O) (R, error), id string, o O) (r R, _ error) {
	if err := e.note(call); err != nil {
		return r, err
	}
	return request(context.Background(), id, o)
}

func frameOf(text string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{1, 0, 0, 0}, uint32(len(text))), text...)
}

func (e *ruleEngine) DaemonHost() string { return e.host }

func (e *ruleEngine) ServerVersion(context.Context, client.ServerVersionOptions) (r client.ServerVersionResult, _ error) {
	must(e.t, yaml.Unmarshal([]byte("Components: [{Name: '"+e.product+"'}]"), &r))
	return r, e.note("version")
}

func (e *ruleEngine) ContainerList(ctx context.Context, o client.ContainerListOptions) (client.ContainerListResult, error) {
	r, _ := e.fakeEngine.ContainerList(ctx, o)
	if len(o.Filters) > 0 {
		r.Items = e.leftOver
	}
	return r, e.note("list")
}

func (e *ruleEngine) ContainerInspect(_ context.Context, id string, o client.ContainerInspectOptions,
) (client.ContainerInspectResult, error) {
	return passOn(e, "inspect", e.fakeEngine.ContainerInspect, id, o)
}

func (e *ruleEngine) ContainerStop(_ context.Context, id string, o client.ContainerStopOptions) (client.ContainerStopResult, error) {
	return passOn(e, "stop", e.fakeEngine.ContainerStop, id, o)
}

func (e *ruleEngine) ContainerStart(_ context.Context, id string, o client.ContainerStartOptions) (client.ContainerStartResult, error) {
	if strings.HasPrefix(id, "tool") {
		return client.ContainerStartResult{}, e.note("start tool")
	}
	return passOn(e, "start", e.fakeEngine.ContainerStart, id, o)
}

func (e *ruleEngine) ContainerUpdate(_ context.Context, id string, o client.ContainerUpdateOptions) (client.ContainerUpdateResult, error) {
	return passOn(e, "policy "+string(o.RestartPolicy.Name), e.fakeEngine.ContainerUpdate, id, o)
}

func (e *ruleEngine) ContainerCreate(_ context.Context, o createOptions) (client.ContainerCreateResult, error) {
	h := o.HostConfig
	e.created = append(e.created, ruletest.Show(o.Config.Image, h.NetworkMode, h.SecurityOpt, h.Tmpfs, len(h.Mounts), h.AutoRemove))
	return client.ContainerCreateResult{ID: fmt.Sprint("tool", len(e.created))}, e.note("create")
}

func (e *ruleEngine) ContainerAttach(context.Context, string, client.ContainerAttachOptions) (r client.ContainerAttachResult, _ error) {
	if err := e.note("attach"); err != nil {
		return r, err
	}
	near, _ := net.Pipe()
	r.Conn = near
	r.Reader = bufio.NewReader(io.MultiReader(bytes.NewReader(frameOf(e.greeting+"\n")), near))
	return r, nil
}

func (e *ruleEngine) ContainerRemove(_ context.Context, id string, _ client.ContainerRemoveOptions) (client.ContainerRemoveResult, error) {
	return client.ContainerRemoveResult{}, e.note("remove " + id)
}

func (e *ruleEngine) ContainerLogs(_ context.Context, _ string, o client.ContainerLogsOptions) (client.ContainerLogsResult, error) {
	log := frameOf(e.log)
	if e.first.Config.Tty {
		log = []byte(e.log)
	}
	return io.NopCloser(bytes.NewReader(log)), e.note("log " + o.Tail + o.Since)
}

func (e *ruleEngine) CopyFromContainer(_ context.Context, _ string, o client.CopyFromContainerOptions,
) (r client.CopyFromContainerResult, _ error) {
	var archive bytes.Buffer
	if text, exists := e.files[o.SourcePath]; exists {
		must(e.t, tar.NewWriter(&archive).WriteHeader(&tar.Header{Name: "file", Size: int64(len(text))}))
		archive.WriteString(text)
		_, r.Stat.LinkTarget, _ = strings.Cut(text, "->")
	}
	r.Content = io.NopCloser(&archive)
	return r, e.note("copy " + o.SourcePath)
}

func (e *ruleEngine) ImageInspect(context.Context, string, ...client.ImageInspectOption) (r client.ImageInspectResult, _ error) {
	must(e.t, yaml.Unmarshal([]byte("Config: {Volumes: {/cache: {}, /srv/shop-a: {}}}"), &r))
	return r, e.note("image")
}

func (e *ruleEngine) VolumeCreate(ctx context.Context, o client.VolumeCreateOptions) (r client.VolumeCreateResult, _ error) {
	if err := e.note("create " + o.Name); err != nil {
		return r, err
	}
	return e.fakeEngine.VolumeCreate(ctx, o)
}

func (e *ruleEngine) VolumeRemove(_ context.Context, name string, o client.VolumeRemoveOptions) (client.VolumeRemoveResult, error) {
	return passOn(e, "remove "+name, e.fakeEngine.VolumeRemove, name, o)
}

func (e *ruleEngine) VolumeList(context.Context, client.VolumeListOptions) (client.VolumeListResult, error) {
	return client.VolumeListResult{Items: []volume.Volume{{Name: "used"}, {Name: "unused"}}}, e.note("volumes")
}

func (e *ruleEngine) ExecCreate(_ context.Context, id string, o client.ExecCreateOptions) (r client.ExecCreateResult, _ error) {
	return r, e.note(fmt.Sprint("exec in ", id, ", input ", o.AttachStdin))
}

// ExecAttach echoes the first three bytes of the input.
func (e *ruleEngine) ExecAttach(context.Context, string, client.ExecAttachOptions) (r client.ExecAttachResult, _ error) {
	if err := e.note("attach exec"); err != nil {
		return r, err
	}
	near, far := net.Pipe()
	header := bytes.NewReader(frameOf("abc")[:8])
	r.Conn = near
	r.Reader = bufio.NewReader(io.MultiReader(header, io.LimitReader(far, 3), iotest.ErrReader(cmp.Or(e.note("stream"), io.EOF))))
	return r, nil
}

// ExecInspect is late once, as the engine may be.
func (e *ruleEngine) ExecInspect(context.Context, string, client.ExecInspectOptions) (r client.ExecInspectResult, _ error) {
	e.polls++
	r.Running = e.polls == 1
	if !r.Running {
		r.ExitCode = e.exitCode
	}
	return r, e.note("exit code")
}
