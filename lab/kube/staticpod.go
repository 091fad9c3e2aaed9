package kube

import (
	"bytes"
	"context"
	"slices"
	"strconv"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
)

// IsStaticPod tells whether kubeadm runs a program as a static Pod.
func IsStaticPod(program string) bool {
	return slices.Contains([]string{lab.ProgramAPIServer, lab.ProgramControllers, lab.ProgramScheduler}, program)
}

// ManifestPath is the manifest of the static Pod of a program, on its host.
func ManifestPath(program string) string { return ManifestDir + "/" + program + ".yaml" }

// StoppedDir has the manifests of Pods that a lab has stopped. It is outside the kubelet's directory, where
// any copy would run (FK1).
const StoppedDir = KubeadmDir + "/etcdrill-stopped"

// ParkedManifest is that of an etcd which a game day has stopped. Unlike those in StoppedDir, nothing puts it back by
// itself, because the member may have no data.
const ParkedManifest = KubeadmDir + "/stopped/etcd.yaml"

// AnnotateManifest sets an annotation of a Pod. All else stays as it is.
func AnnotateManifest(manifest []byte, name, value string) ([]byte, error) {
	var pod yaml.MapSlice
	if err := lab.DecodeYAML(manifest, &pod, yaml.UseOrderedMap()); err != nil {
		return nil, err
	}
	metadata, _ := FindItem(pod, "metadata").(yaml.MapSlice)
	annotations, _ := FindItem(metadata, "annotations").(yaml.MapSlice)
	annotations = SetItem(annotations, name, value)
	return yaml.Marshal(SetItem(pod, "metadata", SetItem(metadata, "annotations", annotations)))
}

func FindItem(of yaml.MapSlice, key string) any {
	for _, item := range of {
		if item.Key == key {
			return item.Value
		}
	}
	return nil
}

func SetItem(of yaml.MapSlice, key string, value any) yaml.MapSlice {
	at := slices.IndexFunc(of, func(item yaml.MapItem) bool { return item.Key == key })
	if at < 0 {
		return append(of, yaml.MapItem{Key: key, Value: value})
	}
	of[at].Value = value
	return of
}

// ReadPodLog returns the last n bytes that a static Pod printed.
func ReadPodLog(ctx context.Context, h lab.Host, program string, n int) ([]byte, error) {
	return ReadLogFiles(ctx, h, "/var/log/pods/kube-system_"+program+"-*/"+program+"/*.log", n)
}

// ReadLogFiles returns the last n bytes of the log files of a container. The runtime puts a time
// and a stream before each line; they are left out.
func ReadLogFiles(ctx context.Context, h lab.Host, pattern string, n int) ([]byte, error) {
	const script = `cat $(ls -tr $1 2>/dev/null) </dev/null | tail -c "$2"`
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", script, "sh", pattern, strconv.Itoa(n)}})
	var text bytes.Buffer
	for line := range bytes.Lines(out.Stdout) {
		if f := bytes.SplitN(line, []byte(" "), 4); len(f) == 4 && (string(f[2]) == "F" || string(f[2]) == "P") {
			line = f[3]
		}
		text.Write(line)
	}
	return text.Bytes(), err
}
