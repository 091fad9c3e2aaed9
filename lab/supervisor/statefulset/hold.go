package statefulset

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// heldSuffix makes the name of an image invalid. The kubelet then stops the container and pulls nothing, and the Pod keeps its
// address, its volumes and its other containers.
const heldSuffix = "@HELD"

func (p *pod) isHeld(object *core.Pod) bool {
	return strings.HasSuffix(p.set.etcdOf(object).Image, heldSuffix)
}

func (p *pod) imageOf(object *core.Pod) string {
	return strings.TrimSuffix(p.set.etcdOf(object).Image, heldSuffix)
}

// patch fails if the Pod has been replaced since it was read.
func (p *pod) patch(ctx context.Context, object *core.Pod, subresource string, spec map[string]any) error {
	return p.set.api.Patch(ctx, p.path()+subresource, map[string]any{"metadata": map[string]any{"uid": object.UID}, "spec": spec})
}

func (p *pod) setImage(ctx context.Context, object *core.Pod, image string) error {
	return p.patch(ctx, object, "", map[string]any{"containers": []map[string]string{{"name": p.set.container, "image": image}}})
}

func (p *pod) Hold(ctx context.Context) error {
	if err := p.set.checkUnchanged(ctx); err != nil {
		return err
	}
	object, err := p.await(ctx, "to exist", func(now *core.Pod) (bool, error) { return now.DeletionTimestamp == nil, nil })
	if err != nil {
		return err
	}
	if awaitsRollout(&p.set.object, object) {
		return p.set.explainRollout(p.name)
	}
	if !p.isHeld(object) {
		if err := p.avoidHook(ctx, object); err != nil {
			return fmt.Errorf("%s was not held, because its stop hook might remove the member: %w", p.name, err)
		}
		if err := p.setImage(ctx, object, p.imageOf(object)+heldSuffix); err != nil {
			return err
		}
	}
	p.held.Store(&object.UID)

	// Until the kubelet has seen the hold, it may still start a container that isn't running now.
	_, err = p.await(ctx, "to stop etcd", func(now *core.Pod) (bool, error) {
		status := p.statusIn(now)
		isObserved := now.Generation > 0 && now.Status.ObservedGeneration == now.Generation
		return waitsFor(status, "InvalidImageName") || isObserved && status.State.Running == nil, nil
	})
	return err
}

func (p *pod) Release(ctx context.Context) error {
	if err := p.set.checkUnchanged(ctx); err != nil {
		return err
	}
	object, err := p.read(ctx)
	if err != nil {
		return err
	}
	if err := p.unblockHook(ctx, object); err != nil || !p.isHeld(object) {
		return err
	}

	p.changing.Lock()
	defer p.changing.Unlock()
	p.held.Store(nil)
	if err := p.endHold(ctx, object); err != nil {
		return err
	}
	_, err = p.await(ctx, "to start etcd", func(now *core.Pod) (bool, error) {
		status := p.statusIn(now)
		if cannotBeCreated(status) {
			return false, fmt.Errorf("the container of %s can't start: %s", p.name, status.State.Waiting.Message)
		}
		return status.ContainerID != "" && status.ContainerID != p.statusIn(object).ContainerID, nil
	})
	return err
}

// endHold deletes the Pod if that is much quicker. No stop hook runs then, because the container has already ended.
func (p *pod) endHold(ctx context.Context, object *core.Pod) error {
	const replacing = 15 * time.Second
	wait := estimateBackOff(p.statusIn(object), time.Now())
	if wait > replacing && p.mayReplace(ctx, object) {
		options := meta.NewDeleteOptions(1)
		options.Preconditions = &meta.Preconditions{UID: &object.UID}
		return p.set.api.Delete(ctx, p.path(), *options)
	}
	if wait > replacing {
		p.set.options.Say(fmt.Sprintf("%s starts when its crash back-off ends, within %s", p.name, wait.Round(time.Second)))
	}
	return p.setImage(ctx, object, p.imageOf(object))
}

// estimateBackOff is the longest that the kubelet may still wait before it starts the container.
func estimateBackOff(status core.ContainerStatus, now time.Time) time.Duration {
	const first, longest = 10 * time.Second, 5 * time.Minute
	end := lastEnd(status)
	if end == nil || status.RestartCount == 0 || end.FinishedAt.Sub(end.StartedAt.Time) > 2*longest {
		return 0
	}
	pause := min(longest, first<<min(status.RestartCount-1, 5))
	return max(0, end.FinishedAt.Add(pause).Sub(now))
}

// mayReplace tells that the Pod would come back at once, with the same definition and data. In doubt it is false.
func (p *pod) mayReplace(ctx context.Context, object *core.Pod) bool {
	set := &p.set.object
	if isOutdated(set, object) || len(object.Spec.InitContainers) > 0 || !p.hasLastingData(ctx, object) {
		return false
	}
	if set.Spec.PodManagementPolicy != apps.ParallelPodManagement {
		for _, before := range p.set.pods[:slices.Index(p.set.pods, p)] {
			other, err := before.read(ctx)
			if err != nil || !hasCondition(other, core.PodReady, core.ConditionTrue) {
				return false
			}
		}
	}
	allowed, _ := p.may(ctx, podRight{verb: "delete"})
	return allowed
}

// hasLastingData is false if a claim would go with the Pod, or if another kind of volume has files of etcd.
func (p *pod) hasLastingData(ctx context.Context, object *core.Pod) bool {
	search := []string{"sh", "-c", `for dir; do find "$dir" -maxdepth 6 '(' -name '*.wal' -o -name snap ')' || exit; done; printf none`, "sh"}
	for _, mount := range listToolMounts(p.set.etcdOf(object)) {
		at := slices.IndexFunc(object.Spec.Volumes, func(v core.Volume) bool { return v.Name == mount.Name })
		source := object.Spec.Volumes[at].PersistentVolumeClaim
		if source == nil {
			search = append(search, mount.MountPath)
			continue
		}
		var claim core.PersistentVolumeClaim
		err := p.set.api.Get(ctx, p.set.corePath("persistentvolumeclaims")+"/"+source.ClaimName, &claim)
		belongsToPod := slices.ContainsFunc(claim.OwnerReferences, func(owner meta.OwnerReference) bool { return owner.Kind == "Pod" })
		if err != nil || claim.DeletionTimestamp != nil || belongsToPod {
			return false
		}
	}
	said, err := p.run(ctx, findRunningTool(object), search...)
	return err == nil && said == "none"
}
