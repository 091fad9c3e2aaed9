// Package staticpod supervises the programs that a kubelet runs from manifests: etcd, and the control plane.
package staticpod

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Supervisor is the kubelet.
type Supervisor struct{}

// Name implements found.Supervisor.
func (Supervisor) Name() string { return "static-pod" }

// Runs implements found.Supervisor.
func (Supervisor) Runs(s *found.Server) bool { return s.InPod || s.Manifest != "" && s.Unit == "" }

// Find implements found.Supervisor.
func (Supervisor) Find(_ context.Context, _ lab.Host, r *found.Reader) error {
	for _, s := range r.Host.Servers {
		if slices.ContainsFunc(s.Groups, func(g string) bool { return strings.Contains(g, "kubepods") }) {
			s.Unit = ""
			s.InPod = true
			s.PodLogs, s.Manifest = findPod(r, s)
		}
	}
	for _, m := range r.Host.Manifests {
		if began, ok := m.FindEtcd(); ok {
			addManifest(r, m, began)
		}
	}
	return nil
}

func addManifest(r *found.Reader, m found.Manifest, began found.Command) {
	s := &found.Server{Manifest: m.File, Source: m.File, InPod: true, Mounts: began.Mounts, Record: survey.Record{Wanted: true}}
	for _, file := range r.Paths {
		if strings.HasPrefix(file, path.Join(found.PodLogs, m.Namespace+"_"+m.Pod+"-")) {
			s.PodLogs = file
		}
	}
	r.ReadSettings(s, began)
	s.HasRivalManifest = slices.ContainsFunc(r.Host.Manifests, m.IsRivalOf)
	if running := r.Add(s); running != nil && running.InPod {
		running.HasRivalManifest = s.HasRivalManifest
		running.KeepOnDisk(s)
	}
}

// findPod finds the logs and the manifest of the Pod that a process belongs to.
func findPod(r *found.Reader, process *found.Server) (logs, manifest string) {
	for _, file := range r.Paths {
		if path.Dir(file) != found.PodLogs {
			continue
		}
		uid := file[strings.LastIndexByte(file, '_')+1:]
		if slices.ContainsFunc(process.Groups, func(g string) bool { return strings.Contains(strings.ReplaceAll(g, "_", "-"), "pod"+uid) }) {
			logs = file
		}
	}
	for _, m := range r.Host.Manifests {
		s, ok := m.FindEtcd()
		named := strings.HasPrefix(path.Base(logs), m.Namespace+"_"+m.Pod+"-")
		byName := named && (ok || strings.Contains(m.Pod, "etcd"))
		byCommand := ok && logs == "" && slices.Equal(s.Argv, process.Argv)
		if byName || byCommand {
			return logs, m.File
		}
	}
	return logs, ""
}

// Describe implements found.Supervisor.
func (Supervisor) Describe(s *found.Server) found.Supervision {
	d := found.Supervision{Title: "static Pod " + s.Manifest, Service: "kubelet.service", Definition: s.Manifest, Retries: true,
		Resettable: s.Manifest == kube.ManifestPath(lab.ProgramEtcd), Volatile: findVolatile(s), ControlGroup: s.Container}
	if s.PodLogs != "" {
		d.ControlGroup = "pod" + s.PodLogs[strings.LastIndexByte(s.PodLogs, '_')+1:]
	}
	if s.Manifest != "" && !d.Resettable && s.Manifest != kube.ParkedManifest {
		usual := kube.ManifestPath(lab.ProgramEtcd)
		d.Restriction = found.RequestsOnly("its manifest is " + s.Manifest + ", and etcdrill stops and starts only " + usual)
	}
	if s.HasRivalManifest {
		d.Restriction = found.RequestsOnly("several manifests define its Pod, so the kubelet would start another one. doctor says which to keep")
	}
	if s.Manifest == "" {
		d.Title = fmt.Sprintf("container %.12s", s.Container)
		d.Restriction = found.RequestsOnly("something in Kubernetes starts it")
		d.Disposable = true // some charts do without a volume on purpose
	}
	return d
}

func findVolatile(s *found.Server) survey.Volatile {
	for dir, m := range s.DataMounts {
		isOwnLayer := m.Inside == "/" && m.Host != "/"
		isImageVolume := strings.Contains(m.Host, "/io.containerd.grpc.v1.cri/containers/")
		fix := fmt.Sprintf("Once that has worked, add a hostPath volume with the mountPath %s to %s", dir, cmp.Or(s.Manifest, "its Pod"))
		switch {
		case isOwnLayer || isImageVolume:
			return survey.Volatile{Why: dir + " is not on a volume, and exists only in its container", Fix: fix}
		case strings.Contains(m.Host, "/kubernetes.io~empty-dir/"):
			return survey.Volatile{Why: dir + " is on an emptyDir volume, which is deleted with its Pod", Fix: fix}
		}
	}
	return survey.Volatile{}
}

// ReadLog implements found.Supervisor.
func (Supervisor) ReadLog(ctx context.Context, h lab.Host, s *found.Server) ([]byte, error) {
	if s.PodLogs == "" {
		return nil, nil
	}
	pod := s.PodLogs[:strings.LastIndexByte(s.PodLogs, '_')+1] // each change of its manifest gives it another ID
	return kube.ReadLogFiles(ctx, h, pod+"*/"+lab.ProgramEtcd+"/*.log", etcd.LogBytes)
}
