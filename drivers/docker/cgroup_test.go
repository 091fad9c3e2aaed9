package docker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/fixtures/node"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// legacy gives a container the control groups of a machine that has nothing but
// their version 1, as engines mount them.
const legacy = `
umount -l /sys/fs/cgroup
mount -t tmpfs tmpfs /sys/fs/cgroup
mkdir /sys/fs/cgroup/systemd
mount -t cgroup -o none,name=systemd,xattr cgroup /sys/fs/cgroup/systemd
mount -o remount,bind,ro /sys/fs/cgroup/systemd
mount -o remount,ro /sys/fs/cgroup
`

//test:needs docker
func TestControlGroupsVersion1(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute) // the image may have to be made
	defer cancel()
	if !testenv.Requires(Name) {
		t.Skip("make test-docker runs it")
	}
	if known, err := os.ReadFile("/proc/filesystems"); err != nil || !bytes.Contains(known, []byte("\tcgroup\n")) {
		t.Skip("optional: this kernel has no version 1 of control groups")
	}
	d := New(Options{Root: t.TempDir(), Binary: os.Getenv("ETCDRILL_BINARY")})
	testenv.Must(t, d.Prepare(ctx))
	var entry []string
	last := node.Config()[len(node.Config())-1]
	testenv.Must(t, json.Unmarshal([]byte(strings.TrimPrefix(last, "ENTRYPOINT ")), &entry))
	entry[len(entry)-1] = legacy + entry[len(entry)-1]
	made, err := d.engine.ContainerCreate(ctx, client.ContainerCreateOptions{
		Image:  repository + ":" + node.Hash(),
		Config: &container.Config{Entrypoint: entry, Labels: map[string]string{labelLab: "legacy"}},
		HostConfig: &container.HostConfig{
			CapAdd: []string{"SYS_ADMIN"}, SecurityOpt: []string{"seccomp=unconfined", "apparmor=unconfined", "label=disable"},
			CgroupnsMode: container.CgroupnsModePrivate, Tmpfs: map[string]string{"/run": "exec", "/run/lock": "", "/tmp": "exec"},
		},
	})
	testenv.Must(t, err)
	t.Cleanup(func() {
		d.engine.ContainerRemove(context.WithoutCancel(ctx), made.ID, client.ContainerRemoveOptions{Force: true, RemoveVolumes: true})
	})
	_, err = d.engine.ContainerStart(ctx, made.ID, client.ContainerStartOptions{})
	testenv.Must(t, err)
	testenv.Must(t, lab.Until(ctx, "systemd to start", func(ctx context.Context) error {
		found, err := d.engine.ContainerInspect(ctx, made.ID, client.ContainerInspectOptions{})
		if err != nil {
			return err
		}
		if s := found.Container.State; !s.Running {
			cancel()
			return fmt.Errorf("it ended with exit code %d", s.ExitCode)
		}
		top, err := d.engine.ContainerTop(ctx, made.ID, client.ContainerTopOptions{})
		if err == nil && !strings.Contains(fmt.Sprint(top.Processes), "dbus-daemon") {
			err = errors.New("it has started no service")
		}
		return err
	}))
}

// bootingEngine has a container whose first service shows at the second look.
type bootingEngine struct {
	client.APIClient
	version string
	looks   int
}

func (e *bootingEngine) Info(context.Context, client.InfoOptions) (about client.SystemInfoResult, _ error) {
	about.Info.CgroupVersion = e.version
	return about, nil
}

func (e *bootingEngine) ContainerTop(context.Context, string, client.ContainerTopOptions) (client.ContainerTopResult, error) {
	e.looks++
	return client.ContainerTopResult{Processes: [][]string{{"/sbin/init"}, {"/lib/systemd/systemd-journald"}}[:e.looks]}, nil
}

func TestOnlyVersion2WaitsForTheFirstService(t *testing.T) {
	for version, want := range map[string]int{"1": 0, "2": 2} {
		engine := &bootingEngine{version: version}
		awaitControlGroups(t.Context(), engine, "m1")
		if engine.looks != want {
			t.Errorf("version %s: %d looks", version, engine.looks)
		}
	}
}
