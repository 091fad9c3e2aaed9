package statefulset

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// isOnSilentNode needs no right to read nodes. The control plane marks such a Pod as not ready, and later evicts it, while all
// that the kubelet reports stays as it was.
func isOnSilentNode(object *core.Pod) bool {
	isOverdue := object.DeletionTimestamp != nil && time.Since(object.DeletionTimestamp.Time) > time.Minute
	isOverruled := hasCondition(object, core.ContainersReady, core.ConditionTrue) && hasCondition(object, core.PodReady, core.ConditionFalse)
	//lint:ignore SA1019 the API still allows this phase
	return isOverdue || object.Status.Phase == core.PodUnknown || isOverruled && len(object.Spec.ReadinessGates) == 0
}

func (s *Set) explainSilentNode(object *core.Pod) found.Note {
	node := object.Spec.NodeName
	return found.Note{Blocks: true,
		What: "its node " + node + " doesn't report, so etcd may still be running there, and can't be stopped",
		Fix: []lab.Advice{lab.Here(s.kubectl("describe", "node", node)),
			lab.Comment("bring the node back. Only if you know that it is powered off, give it the taint " +
				"node.kubernetes.io/out-of-service:NoExecute")}}
}

func (p *pod) explainMissing() found.Note {
	set := &p.set.object
	note := found.Note{Blocks: true, What: "its Pod doesn't exist",
		Fix: []lab.Advice{lab.Here(p.set.kubectl("describe", "statefulset", set.Name))}}
	if set.Spec.PodManagementPolicy != apps.ParallelPodManagement && p != p.set.pods[0] {
		note.What += ". With podManagementPolicy OrderedReady it is created only once the Pods before it are ready"
		note.Fix = append(note.Fix, lab.Comment("if those wait for a quorum, delete the set with --cascade=orphan, and create "+
			"it again with Parallel"))
	}
	return note
}

// listEvents has the oldest first. It is empty without the right to list them.
func (p *pod) listEvents(ctx context.Context, object *core.Pod) []core.Event {
	var events core.EventList
	_ = p.set.api.Get(ctx, p.set.corePath("events")+"?fieldSelector=involvedObject.uid%3D"+string(object.UID), &events)
	slices.SortStableFunc(events.Items, func(a, b core.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })
	return events.Items
}

func (p *pod) explainPending(object *core.Pod, events []core.Event) found.Note {
	note := found.Note{Blocks: true, What: "its Pod is " + string(object.Status.Phase)}
	note.Fix = []lab.Advice{lab.Here(p.set.kubectl("describe", "pod", p.name))}
	if object.DeletionTimestamp != nil {
		note.What = "its Pod is being deleted"
		return note
	}

	why := object.Status.Message
	for _, event := range events {
		if event.Type == core.EventTypeWarning {
			why = event.Message
		}
	}
	for _, c := range object.Status.Conditions {
		if c.Type == core.PodScheduled && c.Status == core.ConditionFalse {
			why = c.Message
		}
	}
	if why != "" {
		note.What += ": " + strings.TrimSuffix(why, ".")
	}
	if strings.Contains(strings.ToLower(why), "volume") {
		note.Fix = append(note.Fix, lab.Comment("if its volume is lost for good, first save what the others have:"),
			lab.Etcdrill("snapshot", "save", "--survivor"),
			lab.Comment("then delete its claim and its Pod, and run etcdrill again. "+
				"Do that for one member at a time: two empty ones outvote the third"))
	}
	return note
}

// explainEnds finds out what Kubernetes has done to a container.
func (p *pod) explainEnds(ctx context.Context, object *core.Pod) []found.Note {
	status := p.statusIn(object)
	end := lastEnd(status)
	switch {
	case p.isHeld(object):
		return []found.Note{{What: "its Pod is held: the name of its image ends with " + heldSuffix,
			Fix: []lab.Advice{lab.Etcdrill("recover")}}}
	case cannotBeCreated(status):
		return []found.Note{{Blocks: true, What: "its container can't be created: " + status.State.Waiting.Message,
			Fix: []lab.Advice{lab.Here(p.set.kubectl("describe", "pod", p.name))}}}
	case end == nil:
		return nil
	case end.Reason == "OOMKilled":
		return []found.Note{p.explainOOMKill(object)}
	case status.Ready:
		return nil
	}
	lastRun, _ := p.readLog(ctx, fmt.Sprint("tailLines=500&previous=", status.State.Terminated == nil))
	return p.explainProbe(object, p.listEvents(ctx, object), string(lastRun))
}

func (p *pod) explainOOMKill(object *core.Pod) found.Note {
	status := p.statusIn(object)
	end := lastEnd(status)
	what := "etcd was OOM-killed at " + end.FinishedAt.UTC().Format(time.DateTime) + " UTC"
	if limits := p.set.etcdOf(object).Resources.Limits; !limits.Memory().IsZero() {
		what += ", with a memory limit of " + limits.Memory().String()
	}
	// A member that has since run for longer is down for another reason.
	hasOutlivedIt := status.State.Running != nil && time.Since(end.FinishedAt.Time) > 2*time.Minute
	return found.Note{Blocks: !status.Ready && !hasOutlivedIt, What: what,
		Fix: lab.Comments("raise resources.limits.memory in the chart's values or in the StatefulSet. New data would not help")}
}

// explainProbe blames a probe only if etcd was still loading its data. Probes also kill a member that merely has no quorum.
func (p *pod) explainProbe(object *core.Pod, events []core.Event, lastRun string) []found.Note {
	end := lastEnd(p.statusIn(object))
	at := slices.IndexFunc(events, func(e core.Event) bool {
		return e.Reason == "Killing" && strings.Contains(e.Message, " probe") && !e.LastTimestamp.Before(&end.StartedAt)
	})
	if _, fatal := etcd.FindLastRun(lastRun); at < 0 || fatal != "" {
		return nil
	}

	probe := "liveness"
	if strings.Contains(events[at].Message, "startup") {
		probe = "startup"
	}
	note := found.Note{What: fmt.Sprintf("its %s probe has killed it after %s", probe, end.FinishedAt.Sub(end.StartedAt.Time)),
		Fix: lab.Comments("if it only needs more time, give it a startupProbe that allows several minutes, in the chart's values or the set")}
	if strings.Contains(lastRun, "NOSPACE") {
		note.What += ", while the alarm NOSPACE made etcd report itself unhealthy"
		note.Fix = []lab.Advice{lab.Etcdrill("recover")}
		return []found.Note{note}
	}
	hasBegun := strings.Contains(lastRun, "starting an etcd server") || strings.Contains(lastRun, "etcd Version")
	if hasBegun && !strings.Contains(lastRun, " at term ") {
		note.What += ", while etcd was still starting"
		note.Blocks = true
	}
	return []found.Note{note}
}

// leastMemory is what a small etcd and our processes need together. Ephemeral containers count against the limit of their Pod.
const leastMemory = 96 << 20

// lacksMemory is false for a Pod without a limit. It has one only if all its containers do.
func lacksMemory(object *core.Pod) bool {
	var sum int64
	for _, c := range object.Spec.Containers {
		sum += cmp.Or(c.Resources.Limits.Memory().Value(), leastMemory)
	}
	return sum < leastMemory
}

func explainTightMemory() found.Note {
	return found.Note{Blocks: true,
		What: fmt.Sprintf("its volume was not read, because with a memory limit below %dMi that could use up what etcd needs", leastMemory>>20),
		Fix: []lab.Advice{lab.Etcdrill("status"), lab.Etcdrill("snapshot", "save", "--survivor"),
			lab.Comment("then raise resources.limits.memory in the chart's values")}}
}
