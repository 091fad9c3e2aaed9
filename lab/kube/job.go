package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Job is work for several Pods that each know their number. A Pod whose node is lost is replaced.
type Job struct {
	Name      string // also that of its Secret
	Namespace string
	Pods      int
	Image     string
	Args      []string // PodNumber in them is the number of the Pod, from 0 on
	CPUs      int      // of each Pod
	Memory    string   // of each Pod, such as 2Gi
	Limit     time.Duration
	// Secrets are environment variables of the Pods. Only the Secret of the Job has their values.
	Secrets map[string]string
}

// PodNumber stands for the number of a Pod in the arguments of a Job.
const PodNumber = "$(JOB_COMPLETION_INDEX)"

const (
	jobLabel    = "etcdrill.io/job" // on all that belongs to a Job, with its name
	jobWork     = "/tmp"            // the only directory that its Pods can write
	jobUser     = 65532
	jobEvicted  = 10 * time.Second // after a node is lost, which takes Kubernetes some time to say
	jobKept     = 24 * time.Hour   // after its end, unless it is removed before
	jobRestarts = 1000             // a hunt for days loses many nodes; Limit ends what never works
	jobsGroup   = "/apis/batch/v1"
	jobsCore    = "/api/v1"
	jobWithPods = "?propagationPolicy=Background" // otherwise its Pods would stay
)

func (j Job) meta() Object {
	return Object{"name": j.Name, "namespace": j.Namespace, "labels": Object{jobLabel: j.Name, "app.kubernetes.io/managed-by": "etcdrill"}}
}

// Manifests are all that Start creates, without the values of the Secret.
func (j Job) Manifests() []any {
	hidden := map[string]string{}
	for name := range j.Secrets {
		hidden[name] = "..."
	}
	j.Secrets = hidden
	return []any{j.manifest(), j.secret("...")}
}

// manifest is the Job itself. It is created suspended, until its Secret is there.
func (j Job) manifest() any {
	size := Object{"cpu": fmt.Sprint(j.CPUs), "memory": j.Memory}
	container := Object{"name": "etcdrill", "image": j.Image, "args": j.Args, "workingDir": jobWork,
		"env":                      []Object{{"name": "HOME", "value": jobWork}},
		"envFrom":                  []Object{{"secretRef": Object{"name": j.Name}}},
		"resources":                Object{"requests": size, "limits": size},
		"securityContext":          Object{"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": Object{"drop": []string{"ALL"}}},
		"terminationMessagePolicy": "FallbackToLogsOnError", // so that the status of a Pod says why it failed
		"volumeMounts":             []Object{{"name": "work", "mountPath": jobWork}}}
	pod := Object{"restartPolicy": "OnFailure", "automountServiceAccountToken": false, "enableServiceLinks": false, "tolerations": tolerateLoss(jobEvicted),
		"shareProcessNamespace": true, // its first process then buries those whose parents were killed
		"securityContext":       Object{"runAsNonRoot": true, "runAsUser": jobUser, "runAsGroup": jobUser, "fsGroup": jobUser, "seccompProfile": Object{"type": "RuntimeDefault"}},
		"containers":            []Object{container}, "volumes": []Object{{"name": "work", "emptyDir": Object{}}}}
	return Object{"apiVersion": "batch/v1", "kind": "Job", "metadata": j.meta(), "spec": Object{
		"completionMode": "Indexed", "completions": j.Pods, "parallelism": j.Pods, "backoffLimit": jobRestarts, "suspend": true,
		"activeDeadlineSeconds": int(j.Limit.Seconds()), "ttlSecondsAfterFinished": int(jobKept.Seconds()),
		"template": Object{"metadata": Object{"labels": Object{jobLabel: j.Name}}, "spec": pod}}}
}

// secret belongs to the Job with a UID, and Kubernetes deletes it with the Job.
func (j Job) secret(uid string) any {
	meta := j.meta()
	meta["ownerReferences"] = []Object{{"apiVersion": "batch/v1", "kind": "Job", "name": j.Name, "uid": uid}}
	return Object{"apiVersion": "v1", "kind": "Secret", "metadata": meta, "type": "Opaque", "stringData": j.Secrets}
}

func (j Job) list(group, kind string) string {
	return group + "/namespaces/" + url.PathEscape(j.Namespace) + "/" + kind
}

func (j Job) path() string { return j.list(jobsGroup, "jobs") + "/" + url.PathEscape(j.Name) }

// jobObject is what the API tells about a Job.
type jobObject struct {
	Metadata struct {
		UID    string
		Labels map[string]string
	}
	Spec struct {
		Completions int
		Suspend     bool
		Template    struct {
			Spec struct {
				Containers []struct {
					Image string
					Args  []string
				}
			}
		}
	}
	Status struct {
		Succeeded  int
		Conditions []struct{ Type, Status, Reason, Message string }
	}
}

// Find finds the Job with this name that an earlier process has started; nil if there is none. Of its
// fields it has the number of Pods, the image and the arguments.
func (j Job) Find(ctx context.Context, api API) (*Job, error) {
	var o jobObject
	if err := GetObject(ctx, api, j.path(), &o); IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if o.Metadata.Labels[jobLabel] != j.Name || len(o.Spec.Template.Spec.Containers) != 1 {
		return nil, fmt.Errorf("%s has a Job %s/%s that etcdrill did not create", api, j.Namespace, j.Name)
	}
	c := o.Spec.Template.Spec.Containers[0]
	j.Pods, j.Image, j.Args = o.Spec.Completions, c.Image, c.Args
	return &j, nil
}

// Start creates the Job and its Secret, and lets the Pods run. What a killed process has done of that is
// not done again. If it fails, the Job is removed.
func (j Job) Start(ctx context.Context, api API) (err error) {
	create := func(path string, o any) error {
		body, err := json.Marshal(o)
		if err != nil {
			return err
		}
		_, err = Request(ctx, api, http.MethodPost, path, "application/json", string(body))
		if no := (*RefusedError)(nil); errors.As(err, &no) && no.Code == http.StatusConflict {
			return nil
		}
		return err
	}
	if err := create(j.list(jobsGroup, "jobs"), j.manifest()); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			short, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
			defer cancel()
			err = errors.Join(err, j.Remove(short, api))
		}
	}()
	var o jobObject
	if err := GetObject(ctx, api, j.path(), &o); err != nil || !o.Spec.Suspend {
		return err
	}
	if err := create(j.list(jobsCore, "secrets"), j.secret(o.Metadata.UID)); err != nil {
		return err
	}
	_, err = Request(ctx, api, http.MethodPatch, j.path(), mergeType, `{"spec": {"suspend": false}}`)
	return err
}

// Remove deletes the Job, its Secret and its Pods. It can be repeated.
func (j Job) Remove(ctx context.Context, api API) error {
	var errs []error
	for _, path := range []string{j.path() + jobWithPods, j.list(jobsCore, "secrets") + "/" + url.PathEscape(j.Name)} {
		if _, err := Request(ctx, api, http.MethodDelete, path, "", ""); err != nil && !IsNotFound(err) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// JobStatus is how far a Job is.
type JobStatus struct {
	Running int
	Done    int
	Stuck   []StuckPods // the most first
	Ended   bool
	Failed  string // why the Job ended before its Pods
}

// StuckPods are Pods that don't run, for the same reason.
type StuckPods struct {
	Pods   int
	Why    string
	Broken bool // nothing changes by itself, such as a free processor
}

// Look tells how far a Job is.
func (j Job) Look(ctx context.Context, api API) (JobStatus, error) {
	var o jobObject
	if err := GetObject(ctx, api, j.path(), &o); err != nil {
		return JobStatus{}, err
	}
	s := JobStatus{Done: o.Status.Succeeded}
	for _, c := range o.Status.Conditions {
		if c.Status == "True" && (c.Type == "Complete" || c.Type == "Failed") {
			s.Ended = true
			if c.Type == "Failed" {
				s.Failed = cmp.Or(c.Message, c.Reason)
			}
		}
	}
	var pods struct{ Items []jobPod }
	if err := GetObject(ctx, api, j.list(jobsCore, "pods")+"?"+url.Values{"labelSelector": {jobLabel + "=" + j.Name}}.Encode(), &pods); err != nil {
		return s, err
	}
	stuck := map[StuckPods]int{}
	for _, p := range pods.Items {
		why, broken := p.why()
		switch {
		case p.Metadata.DeletionTimestamp != "" || p.Status.Phase == "Succeeded":
		case why != "":
			stuck[StuckPods{Why: why, Broken: broken}]++
		case p.Status.Phase == "Running":
			s.Running++
		}
	}
	if len(pods.Items) == 0 && !s.Ended {
		why, err := j.findRefusal(ctx, api)
		if err != nil {
			return s, err
		}
		if why != "" {
			stuck[StuckPods{Why: why, Broken: true}] = j.Pods
		}
	}
	for p, n := range stuck {
		p.Pods = n
		s.Stuck = append(s.Stuck, p)
	}
	slices.SortFunc(s.Stuck, func(a, b StuckPods) int { return cmp.Or(b.Pods-a.Pods, strings.Compare(a.Why, b.Why)) })
	return s, nil
}

// findRefusal finds why no Pod was created, such as a quota.
func (j Job) findRefusal(ctx context.Context, api API) (string, error) {
	var events struct {
		Items []struct{ Reason, Message string }
	}
	err := GetObject(ctx, api, j.list(jobsCore, "events")+"?"+url.Values{"fieldSelector": {"involvedObject.kind=Job,involvedObject.name=" + j.Name}}.Encode(), &events)
	if no := (*RefusedError)(nil); errors.As(err, &no) && no.Code == http.StatusForbidden {
		return "", nil // not everyone may read events
	}
	for _, e := range events.Items {
		if e.Reason == "FailedCreate" {
			return e.Message, nil
		}
	}
	return "", err
}

// jobPod is what the API tells about a Pod of a Job.
type jobPod struct {
	Metadata struct{ DeletionTimestamp string }
	Status   struct {
		Phase             string
		Conditions        []struct{ Type, Status, Reason, Message string }
		ContainerStatuses []struct {
			Image     string
			State     containerState
			LastState containerState
		}
	}
}

type containerState struct {
	Waiting    *struct{ Reason, Message string }
	Terminated *struct {
		ExitCode int
		Reason   string
		Message  string
	}
}

// why tells why a Pod doesn't run; empty if it does, or is about to. Something broken needs a change.
func (p jobPod) why() (why string, broken bool) {
	for _, c := range p.Status.Conditions {
		if c.Type == "PodScheduled" && c.Status == "False" {
			nodes, _, _ := strings.Cut(c.Message, " preemption:")
			return "no node has room: " + nodes, false
		}
	}
	for _, c := range p.Status.ContainerStatuses {
		ended := c.State.Terminated
		if w := c.State.Waiting; w != nil {
			if strings.Contains(w.Reason, "Image") {
				says := cmp.Or(w.Message, w.Reason)
				if _, first, ok := strings.Cut(says, "ErrImagePull: "); ok { // while it waits to try again
					says = first
				}
				return fmt.Sprintf("image %s: %s", c.Image, says), true
			}
			if c.LastState.Terminated == nil {
				if strings.HasSuffix(w.Reason, "Error") {
					return strings.TrimSpace(w.Reason + ": " + w.Message), true
				}
				continue // it is created
			}
			ended = c.LastState.Terminated
		}
		if ended != nil && ended.ExitCode != 0 {
			lines := strings.Split(strings.TrimSpace(ended.Message), "\n")
			said := strings.Join(lines[max(0, len(lines)-3):], " ")
			return fmt.Sprintf("exit code %d: %s", ended.ExitCode, cmp.Or(said, ended.Reason)), true
		}
	}
	return "", false
}
