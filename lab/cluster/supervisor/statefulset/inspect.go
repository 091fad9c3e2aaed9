package statefulset

import (
	"cmp"
	"context"
	"path"
	"slices"
	"time"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

func (p *pod) Inspect(ctx context.Context) (supervisor.Inspection, error) {
	object, err := p.readSettled(ctx)
	if apierrors.IsNotFound(err) {
		return supervisor.Unreachable(p.explainMissing()), nil
	}
	if err != nil {
		return supervisor.Inspection{}, err
	}
	switch {
	case isOnSilentNode(object):
		return supervisor.Unreachable(p.set.explainSilentNode(object)), nil
	case !canEnter(object):
		return supervisor.Unreachable(p.explainPending(object, p.listEvents(ctx, object))), nil
	case lacksMemory(object):
		tight := supervisor.Unreachable(explainTightMemory())
		tight.Notes = append(p.explainEnds(ctx, object), tight.Notes...)
		return tight, nil
	}

	tool, err := p.findTool(ctx)
	if err != nil {
		return supervisor.Inspection{}, err
	}
	env, err := p.readEnvIn(ctx, tool)
	if err != nil {
		return supervisor.Inspection{}, err
	}
	startLog, _ := p.readLog(ctx, "limitBytes=65536") // It may never have run.
	return supervisor.Inspection{
		Notes:          p.explainEnds(ctx, object),
		Address:        object.Status.PodIP,
		Command:        newCommand(p.set.etcdOf(object), env),
		StartLog:       string(startLog),
		Supervision:    p.newSupervision(),
		MemoryLimit:    p.memoryLimitOf(object),
		VolumeCreated:  p.readClaimTime(ctx),
		Manager:        p.newManager(),
		ReleaseCommand: p.adviseImage(p.imageOf(object)),
	}, nil
}

func (p *pod) newSupervision() found.Supervision {
	return found.Supervision{
		Title:      "Pod " + p.name,
		Definition: "StatefulSet " + p.set.fullName(),
		Retries:    true,
		Exec:       p.set.kubectl("exec", "-it", p.name, "-c", p.set.container, "--"),
	}
}

func (p *pod) memoryLimitOf(object *core.Pod) int64 {
	limits := p.set.etcdOf(object).Resources.Limits
	return limits.Memory().Value()
}

// readClaimTime returns when the Pod's first claim was created, if the user may read that.
func (p *pod) readClaimTime(ctx context.Context) time.Time {
	var claim core.PersistentVolumeClaim
	if templates := p.set.object.Spec.VolumeClaimTemplates; len(templates) > 0 {
		_ = p.set.api.Get(ctx, p.set.corePath("persistentvolumeclaims")+"/"+templates[0].Name+"-"+p.name, &claim)
	}
	return claim.CreationTimestamp.Time
}

func canEnter(object *core.Pod) bool {
	return object.DeletionTimestamp == nil && object.Status.PodIP != "" && object.Status.Phase != core.PodFailed
}

// readSettled gives a Pod that is being replaced a moment to come back.
func (p *pod) readSettled(ctx context.Context) (*core.Pod, error) {
	const patience = 15 * time.Second
	brief, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	object, err := p.await(brief, "to start", func(now *core.Pod) (bool, error) {
		changed := cmp.Or(now.DeletionTimestamp, &now.CreationTimestamp)
		return canEnter(now) || time.Since(changed.Time) > 2*patience, nil
	})
	if err != nil {
		return p.read(ctx)
	}
	return object, nil
}

func newCommand(etcd core.Container, env []string) found.Command {
	command := found.Command{Env: env, Dir: cmp.Or(etcd.WorkingDir, "/"), Image: etcd.Image}
	for _, word := range slices.Concat(etcd.Command, etcd.Args) {
		command.Argv = append(command.Argv, command.ExpandAsKubelet(word))
	}
	for _, m := range etcd.VolumeMounts {
		inTool := path.Join(placeInTool(m), m.SubPath, command.ExpandAsKubelet(m.SubPathExpr))
		command.Mounts = append(command.Mounts, found.Mount{Host: inTool, Inside: path.Clean(m.MountPath)})
	}
	return command
}

func (p *pod) newManager() *found.Manager {
	return &found.Manager{
		Name:  "a StatefulSet",
		Adopt: found.AdoptAll,
		Look: []lab.Advice{lab.Here(p.set.kubectl("logs", p.name, "-c", p.set.container, "--tail", "50")),
			lab.Here(p.set.kubectl("describe", "pod", p.name))},
		Save:    []lab.Advice{lab.Etcdrill("snapshot", "save", "--survivor", "--member", p.name)},
		Restore: []lab.Advice{lab.Etcdrill("restore", "FILE")},
		Rejoin:  lab.Comments("this is not safe by hand, because the chart's scripts may remove members and delete data"),
		Renew:   lab.Comments("renew the certificate in its Secret, with whatever has issued it"),
	}
}
