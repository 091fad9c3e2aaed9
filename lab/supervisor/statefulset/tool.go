package statefulset

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/etcdrill/etcdrill/lab/kube/kubeapi"
	"github.com/etcdrill/etcdrill/lab/supervisor"
)

// toolPrefix begins the names of our ephemeral containers. They can't be removed or restarted, so each gets a number.
const toolPrefix = "etcdrill-"

func (p *pod) Exec(ctx context.Context, argv []string, stdin io.Reader, stdout, stderr io.Writer) error {
	tool, err := p.findTool(ctx)
	if err != nil {
		return err
	}
	return p.set.api.Exec(ctx, kubeapi.Command{Pod: p.path(), Container: tool, Argv: argv, Stdin: stdin, Stdout: stdout, Stderr: stderr})
}

// run returns what a short command prints in one of the Pod's containers.
func (p *pod) run(ctx context.Context, container string, argv ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	err := p.set.api.Exec(ctx, kubeapi.Command{Pod: p.path(), Container: container, Argv: argv, Stdout: &stdout, Stderr: &stderr})
	switch {
	case ctx.Err() != nil: // The streams may still be written to.
		return "", ctx.Err()
	case err != nil:
		return "", fmt.Errorf("%w %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return stdout.String(), nil
}

func findRunningTool(object *core.Pod) string {
	for _, status := range object.Status.EphemeralContainerStatuses {
		if strings.HasPrefix(status.Name, toolPrefix) && status.State.Running != nil {
			return status.Name
		}
	}
	return ""
}

// findTool returns the name of a running tool container.
func (p *pod) findTool(ctx context.Context) (string, error) {
	p.changing.Lock()
	defer p.changing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()

	isNew := false
	object, err := p.await(ctx, "to start etcdrill's ephemeral container", func(now *core.Pod) (bool, error) {
		if now.DeletionTimestamp != nil {
			return false, nil
		}
		tool := findRunningTool(now)
		if tool == "" {
			isNew = true
			return false, p.addTool(ctx, now)
		}
		if !isNew {
			return true, nil
		}
		_, unready := p.run(ctx, tool, "sh", "-c", `[ -d "$0" ]`, supervisor.ToolDir) // It may be about to miss a tool.
		return unready == nil, nil
	})
	if err != nil {
		return "", err
	}
	return findRunningTool(object), nil
}

// addTool tries the next image, unless a tool container is starting.
func (p *pod) addTool(ctx context.Context, object *core.Pod) error {
	images := []string{p.imageOf(object), supervisor.DefaultToolImage}
	if given := p.set.options.ToolImage; given != "" {
		images = []string{given}
	}
	var why string
	for _, image := range images {
		var isStarting bool
		isStarting, why = reviewAttempt(object, image)
		if isStarting {
			return nil
		}
		if why != "" {
			continue
		}
		p.set.announcing.Do(func() {
			p.set.options.Say("adding an ephemeral container to the Pods, to reach their volumes. Nothing restarts, and it ends by itself")
		})
		tool := newTool(p.set.etcdOf(object), fmt.Sprint(toolPrefix, len(object.Spec.EphemeralContainers)+1), image)
		return p.patch(ctx, object, "/ephemeralcontainers", map[string]any{"ephemeralContainers": []core.EphemeralContainer{tool}})
	}
	return &supervisor.ToolImageError{Image: images[len(images)-1], Why: why}
}

// reviewAttempt is about the last tool container with an image. why is empty unless it has failed.
func reviewAttempt(object *core.Pod, image string) (isStarting bool, why string) {
	for _, c := range slices.Backward(object.Spec.EphemeralContainers) {
		if c.Image != image || !strings.HasPrefix(c.Name, toolPrefix) {
			continue
		}
		status := findStatus(object, c.Name)
		switch end := status.State.Terminated; {
		case cannotBeCreated(status), waitsFor(status, "InvalidImageName"):
			return false, status.State.Waiting.Message
		case end == nil:
			isStarting = true
		case end.ExitCode == supervisor.LacksTools, end.Reason == "StartError", end.Reason == "ContainerCannotRun":
			return false, cmp.Or(strings.TrimSpace(end.Message), "it lacks a shell or a tool")
		}
	}
	return isStarting, ""
}

// newTool copies the security context of etcd, so that Pod security admits it, and new files have the right owner.
// It has no target container, with which it would end.
func newTool(etcd core.Container, name, image string) core.EphemeralContainer {
	security := cmp.Or(etcd.SecurityContext.DeepCopy(), &core.SecurityContext{})
	security.ReadOnlyRootFilesystem = new(false)
	return core.EphemeralContainer{EphemeralContainerCommon: core.EphemeralContainerCommon{
		Name:                     name,
		Image:                    image,
		ImagePullPolicy:          core.PullIfNotPresent,
		Command:                  []string{"sh", "-c", strings.ReplaceAll(supervisor.ToolScript, "$", "$$")},
		Env:                      etcd.Env,
		EnvFrom:                  etcd.EnvFrom,
		VolumeMounts:             listToolMounts(etcd),
		SecurityContext:          security,
		TerminationMessagePolicy: core.TerminationMessageFallbackToLogsOnError,
	}}
}

// placeInTool is where the tool container has the volume of a mount. It can have no subPath, and needs its own /tmp.
func placeInTool(m core.VolumeMount) string {
	if m.SubPath != "" || m.SubPathExpr != "" || path.Clean(m.MountPath) == path.Dir(supervisor.ToolDir) {
		return "/volumes/" + m.Name
	}
	return path.Clean(m.MountPath)
}

func listToolMounts(etcd core.Container) (mounts []core.VolumeMount) {
	for _, m := range etcd.VolumeMounts {
		at := slices.IndexFunc(mounts, func(other core.VolumeMount) bool { return other.MountPath == placeInTool(m) })
		if at < 0 {
			mounts = append(mounts, core.VolumeMount{Name: m.Name, MountPath: placeInTool(m), ReadOnly: m.ReadOnly})
		} else if !m.ReadOnly {
			mounts[at].ReadOnly = false
		}
	}
	return mounts
}
