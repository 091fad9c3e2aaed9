package kube_test

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/kube"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// An API server stores in the member of its own node, and ends soon though a client
// watches.
//
//test:needs kube
func TestKubeServer(t *testing.T) {
	labtest.NeedsKube(t)
	for _, security := range []string{"mutual", "off"} {
		t.Run(security, func(t *testing.T) {
			l := labtest.Up(t, 1, 0, func(s *lab.Spec) { s.TLS, s.Kube.ControlPlanes = security, 1 })
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			p := kube.Servers(l.Cluster)[0]
			if s := kube.Look(ctx, l.Cluster); !s[0].Ready {
				t.Errorf("status after the start: %+v", s)
			}
			if info, err := os.Stat(filepath.Join(l.Dir, kube.ConfigFile)); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("file for kubectl: %v, %v", info, err)
			}

			written, err := kube.PutConfigMap(ctx, p, "color", "blue")
			if err != nil {
				t.Fatal(err)
			}
			cli := labtest.Connect(t, l.Cluster)
			r, err := cli.Get(ctx, "/registry/configmaps/default/color")
			if err != nil || len(r.Kvs) != 1 || strconv.FormatInt(r.Kvs[0].ModRevision, 10) != written.Metadata.ResourceVersion {
				t.Errorf("in etcd: %v, %v, want revision %s", r, err, written.Metadata.ResourceVersion)
			}
			if changed, err := kube.PutConfigMap(ctx, p, "color", "green"); err != nil || changed.Metadata.UID != written.Metadata.UID {
				t.Errorf("second put: %+v, %v, want the same object", changed, err)
			}

			checkJob(t, p)

			watching, stop := context.WithCancel(ctx)
			defer stop()
			go p.Get(watching, "/api/v1/configmaps?watch=true")
			if err := p.Stop(ctx); err != nil {
				t.Fatal(err)
			}
			if st, err := p.State(ctx); err != nil || st.Running {
				t.Errorf("after a stop: %+v, %v", st, err)
			}
		})
	}
}

// checkJob lets a real API server look at a Job. It knows each of its fields.
func checkJob(t *testing.T, p *lab.Process) {
	t.Helper()
	j := kube.Job{Name: "hunt", Namespace: "default", Pods: 3, Image: "etcdrill:1", Args: []string{"hunt", "--worker", kube.PodNumber}, CPUs: 2, Memory: "2Gi", Limit: time.Hour, Secrets: map[string]string{"KEY": "hush"}}
	text, err := json.Marshal(j.Manifests()[0])
	if err != nil {
		t.Fatal(err)
	}
	if code, says, err := p.Send(t.Context(), http.MethodPost, "/apis/batch/v1/namespaces/default/jobs?dryRun=All&fieldValidation=Strict", "application/json", string(text)); err != nil || code != http.StatusCreated {
		t.Errorf("the manifest is refused: %d %s, %v", code, says, err)
	}
	for range 2 {
		if err := j.Start(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	if found, err := j.Find(t.Context(), p); err != nil || found == nil || found.Pods != 3 || !slices.Equal(found.Args, j.Args) {
		t.Errorf("found %+v, %v", found, err)
	}
	if s, err := j.Look(t.Context(), p); err != nil || s.Ended || s.Running > 0 || len(s.Stuck) > 0 {
		t.Errorf("without controllers: %+v, %v", s, err)
	}
	if err := j.Remove(t.Context(), p); err != nil {
		t.Error(err)
	}
	for _, path := range []string{"/apis/batch/v1/namespaces/default/jobs/hunt", "/api/v1/namespaces/default/secrets/hunt"} {
		if code, _, err := p.Get(t.Context(), path); err != nil || code != http.StatusNotFound {
			t.Errorf("%s is left: %d, %v", path, code, err)
		}
	}
}

// If an API server or its etcd can't start, the error says why, and nothing is left.
//
//test:needs kube
func TestKubeServerWithWrongFlag(t *testing.T) {
	labtest.NeedsKube(t)
	wrong := map[string]string{"no-such-flag": "1"}
	for want, change := range map[string]func(*lab.Spec){
		"unknown flag: --no-such-flag": func(s *lab.Spec) { s.Kube.APIFlags = wrong },
		"m1 is not running: exit 1":    func(s *lab.Spec) { s.Flags = map[string]string{"auto-compaction-mode": "none"} },
	} {
		var spec lab.Spec
		drill.Defaults(&spec)
		spec.Members, spec.Kube.ControlPlanes = 1, 1
		change(&spec)
		d := local.New(local.Options{Root: t.TempDir(), Binary: os.Getenv("ETCDRILL_BINARY")})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := d.Up(ctx, "t", spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("up: %v, want %s", err, want)
		}
		if left, err := d.ListLabs(ctx); err != nil || len(left) > 0 {
			t.Errorf("left behind: %v, %v", left, err)
		}
	}
}
