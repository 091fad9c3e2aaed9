package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
)

// jobAPI keeps the objects that it is sent, by their paths.
type jobAPI struct {
	objects map[string]string
	pods    string // what the list of Pods has
	events  string
	refuses string // requests that begin so, such as "POST /api/v1"
	asked   []string
}

func (a *jobAPI) String() string { return "test" }

func (a *jobAPI) Send(_ context.Context, method, path, contentType, body string) (int, string, error) {
	a.asked = append(a.asked, method+" "+path)
	path, _, _ = strings.Cut(path, "?")
	switch _, there := a.objects[path]; {
	case a.refuses != "" && strings.HasPrefix(method+" "+path, a.refuses):
		return http.StatusForbidden, `{"message": "user drill cannot do that"}`, nil
	case strings.HasSuffix(path, "/pods"):
		return http.StatusOK, `{"items": [` + a.pods + `]}`, nil
	case strings.HasSuffix(path, "/events"):
		return http.StatusOK, `{"items": [` + a.events + `]}`, nil
	case method == http.MethodPost:
		var o struct{ Metadata struct{ Name string } }
		if err := json.Unmarshal([]byte(body), &o); err != nil {
			return 0, "", err
		}
		path += "/" + o.Metadata.Name
		if _, there := a.objects[path]; there {
			return http.StatusConflict, `{"message": "it exists"}`, nil
		}
		a.objects[path] = strings.Replace(body, `"name":"hunt"`, `"name":"hunt","uid":"42"`, 1)
	case !there:
		return http.StatusNotFound, `{"message": "not found"}`, nil
	case method == http.MethodPatch:
		merged, err := jsonpatch.MergePatch([]byte(a.objects[path]), []byte(body))
		if err != nil || contentType != "application/merge-patch+json" {
			return http.StatusBadRequest, `{"message": "expected a merge patch"}`, nil
		}
		a.objects[path] = string(merged)
	case method == http.MethodDelete:
		delete(a.objects, path)
	}
	return http.StatusOK, a.objects[path], nil
}

func newJob() Job {
	return Job{Name: "hunt", Namespace: "drills", Pods: 20, Image: "etcdrill:1", Args: []string{"hunt", "--worker", PodNumber}, CPUs: 4, Memory: "4Gi", Limit: time.Hour,
		Secrets: map[string]string{"AWS_SECRET_ACCESS_KEY": "hush"}}
}

const (
	jobPath    = "/apis/batch/v1/namespaces/drills/jobs/hunt"
	secretPath = "/api/v1/namespaces/drills/secrets/hunt"
)

// A Job only runs when its Secret is there, which nothing else has the values of. What a killed process
// began is completed, and all of it is removed.
func TestJob(t *testing.T) {
	api := &jobAPI{objects: map[string]string{}}
	j := newJob()
	if found, err := j.Find(t.Context(), api); found != nil || err != nil {
		t.Fatalf("before: %+v, %v", found, err)
	}
	for range 2 {
		if err := j.Start(t.Context(), api); err != nil {
			t.Fatal(err)
		}
		job, secret := api.objects[jobPath], api.objects[secretPath]
		if !strings.Contains(job, `"suspend":false`) || !strings.Contains(job, `"completionMode":"Indexed"`) || !strings.Contains(job, `"limits":{"cpu":"4","memory":"4Gi"}`) ||
			!strings.Contains(job, `"runAsNonRoot":true`) || strings.Contains(job, "hush") {
			t.Errorf("the Job is\n%s", job)
		}
		if !strings.Contains(secret, `"AWS_SECRET_ACCESS_KEY":"hush"`) || !strings.Contains(secret, `"ownerReferences":[{"apiVersion":"batch/v1","kind":"Job","name":"hunt","uid":"42"}]`) {
			t.Errorf("the Secret is\n%s", secret)
		}
		delete(api.objects, secretPath) // as if the process had been killed before
		api.objects[jobPath] = strings.Replace(job, `"suspend":false`, `"suspend":true`, 1)
	}
	found, err := j.Find(t.Context(), api)
	if err != nil || found == nil || found.Pods != 20 || found.Image != j.Image || fmt.Sprint(found.Args) != fmt.Sprint(j.Args) {
		t.Errorf("found %+v, %v", found, err)
	}
	for range 2 {
		if err := j.Remove(t.Context(), api); err != nil || len(api.objects) > 0 {
			t.Errorf("%v, left: %v", err, api.objects)
		}
	}
	if !strings.Contains(fmt.Sprint(api.asked), "DELETE "+jobPath+"?propagationPolicy=Background") {
		t.Errorf("its Pods stay: %v", api.asked)
	}
	shown, err := json.Marshal(j.Manifests())
	if err != nil || strings.Contains(string(shown), "hush") || !strings.Contains(string(shown), "AWS_SECRET_ACCESS_KEY") {
		t.Errorf("the manifests are\n%s", shown)
	}

	api.objects[jobPath] = `{"metadata": {"name": "hunt"}}`
	if _, err := j.Find(t.Context(), api); err == nil || !strings.Contains(err.Error(), "did not create") {
		t.Errorf("a Job that etcdrill did not make: %v", err)
	}
}

// What may not be created leaves nothing behind.
func TestJobRefused(t *testing.T) {
	for _, refuses := range []string{"POST /apis/batch", "POST /api/v1"} {
		api := &jobAPI{objects: map[string]string{}, refuses: refuses}
		err := newJob().Start(t.Context(), api)
		if no := (*RefusedError)(nil); !errors.As(err, &no) || no.Code != http.StatusForbidden || len(api.objects) > 0 {
			t.Errorf("%s: %v, left: %v", refuses, err, api.objects)
		}
	}
}

func TestJobStatus(t *testing.T) {
	pod := func(status string) string { return `{"status": ` + status + `}` }
	waiting := func(state, last string) string {
		return pod(`{"phase": "Pending", "containerStatuses": [{"image": "etcdrill:1", "state": {"waiting": ` + state + `}, "lastState": ` + last + `}]}`)
	}
	running := pod(`{"phase": "Running", "containerStatuses": [{"state": {"running": {}}, "lastState": {"terminated": {"exitCode": 3}}}]}`)
	for _, c := range []struct {
		what, pods, events string
		running            int
		stuck              string
		broken             bool
	}{
		{"running", running + "," + running, "", 2, "", false},
		{"created", waiting(`{"reason": "ContainerCreating"}`, "{}"), "", 0, "", false},
		{"no place", pod(`{"phase": "Pending", "conditions": [{"type": "PodScheduled", "status": "False", "message": "0/3 nodes are available: 3 Insufficient cpu."}]}`) + "," + running, "", 1, "3 Insufficient cpu", false},
		{"no image", waiting(`{"reason": "ImagePullBackOff", "message": "not found"}`, "{}"), "", 0, "image etcdrill:1: not found", true},
		{"no store", waiting(`{"reason": "CrashLoopBackOff"}`, `{"terminated": {"exitCode": 3, "message": "error: store s3://x: connection refused\n"}}`), "", 0, "exit code 3: error: store s3://x: connection refused", true},
		{"a node that is lost", `{"metadata": {"deletionTimestamp": "2026-12-24T00:00:00Z"}, "status": {"phase": "Running"}}`, "", 0, "", false},
		{"a quota", "", `{"reason": "FailedCreate", "message": "exceeded quota"}`, 0, "exceeded quota", true},
	} {
		api := &jobAPI{objects: map[string]string{jobPath: `{}`}, pods: c.pods, events: c.events}
		s, err := newJob().Look(t.Context(), api)
		if err != nil || s.Running != c.running || s.Ended || (len(s.Stuck) > 0) != (c.stuck != "") {
			t.Errorf("%s: %+v, %v", c.what, s, err)
			continue
		}
		if c.stuck != "" && (!strings.Contains(s.Stuck[0].Why, c.stuck) || s.Stuck[0].Broken != c.broken) {
			t.Errorf("%s: %+v", c.what, s.Stuck)
		}
	}
	api := &jobAPI{objects: map[string]string{jobPath: `{"status": {"succeeded": 19, "conditions": [{"type": "Failed", "status": "True", "reason": "DeadlineExceeded"}]}}`}}
	if s, err := newJob().Look(t.Context(), api); err != nil || !s.Ended || s.Failed != "DeadlineExceeded" || s.Done != 19 {
		t.Errorf("a Job that has failed: %+v, %v", s, err)
	}
}
