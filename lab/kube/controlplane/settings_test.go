package controlplane

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// rooted is a host whose files are below a directory of this machine.
type rooted struct {
	lab.Host
	root string
}

func (r rooted) Dir() string { return "/lab" }

func (r rooted) Get(_ context.Context, path string, to io.Writer) error {
	data, err := os.ReadFile(r.root + path)
	if err == nil {
		_, err = to.Write(data)
	}
	return err
}

// Run runs a shell script, whose arguments are directories.
func (r rooted) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	argv := slices.Clone(c.Argv)
	for i := 4; i < len(argv); i++ {
		argv[i] = r.root + argv[i]
	}
	out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).Output()
	return lab.Output{Stdout: []byte(strings.ReplaceAll(string(out), r.root, ""))}, err
}

// A backup has the keys of a cluster wherever they lie, also if the API server is stopped.
func TestReadSettingsOfOtherCertificates(t *testing.T) {
	write := func(root, file, text string) {
		if err := os.MkdirAll(filepath.Dir(root+file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := lab.ReplaceFile(root+file, 0o600, strings.NewReader(text), true); err != nil {
			t.Fatal(err)
		}
	}
	for _, stopped := range []bool{false, true} {
		root := t.TempDir()
		files := []string{"/etc/kubernetes/admin.conf", "/srv/certs/ca.key", "/srv/certs/ca.crt", "/srv/certs/sa.key", "/srv/certs/etcd/ca.key"}
		if !stopped {
			files = append(files, "/srv/oidc/ca.pem")
		}
		for _, file := range append(files, "/srv/oidc/other.crt") {
			write(root, file, file)
		}
		manifest := func(program string, flags ...string) {
			write(root, kube.ManifestPath(program), fmt.Sprintf("spec: {containers: [{command: [%s, %s]}]}\n", program, strings.Join(flags, ", ")))
		}
		if !stopped {
			manifest(lab.ProgramAPIServer, "--client-ca-file=/srv/certs/ca.crt", "--oidc-ca-file=/srv/oidc/ca.pem")
		}
		manifest(lab.ProgramControllers, "--root-ca-file=/srv/certs/ca.crt")
		m := &lab.Node{Name: "m1", Host: rooted{root: root}}
		for _, program := range []string{lab.ProgramAPIServer, lab.ProgramControllers} {
			m.Others = append(m.Others, &lab.Process{Node: m, Name: program, Config: kube.ManifestPath(program)})
		}
		settings, err := ReadSettings(t.Context(), m)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, s := range settings {
			if s.Secret {
				got = append(got, s.Path)
			}
		}
		slices.Sort(files)
		if !slices.Equal(got, files) {
			t.Errorf("API server stopped: %v\n got %q\nwant %q", stopped, got, files)
		}
	}
}

const manifestNow = `apiVersion: v1
kind: Pod
spec:
  containers:
  - command:
    - kube-apiserver
    - --etcd-servers=https://10.0.0.1:2379
    - --profiling=true
    image: registry.k8s.io/kube-apiserver:v1.38.0
  hostNetwork: true
`

// What a backup brings back is neither an old release nor old members of etcd.
func TestKeepPresent(t *testing.T) {
	then := strings.NewReplacer("10.0.0.1", "127.0.0.1", "true\n    image", "false\n    image", "v1.38.0", "v1.37.0", "hostNetwork: true", "hostNetwork: false").Replace(manifestNow)
	data, err := keepPresent([]byte(then), []byte(manifestNow))
	if err != nil {
		t.Fatal(err)
	}
	got, err := ParseProgram(kube.ManifestPath("kube-apiserver"), data)
	if err != nil || got["--etcd-servers"] != "https://10.0.0.1:2379" || got["--profiling"] != "false" || !strings.HasSuffix(got["image"], "v1.38.0") {
		t.Errorf("%v, %v", got, err)
	}
	if !strings.Contains(string(data), "hostNetwork: false") {
		t.Errorf("not as it was then:\n%s", data)
	}
	data, err = keepPresent([]byte("--a=1\n--etcd-servers=x\n"), []byte("--a=2\n--etcd-servers=y\n"))
	if err != nil || string(data) != "--a=1\n--etcd-servers=y\n" {
		t.Errorf("%q, %v", data, err)
	}
	if _, err := keepPresent([]byte(manifestNow), []byte("kind: Pod\n")); err == nil {
		t.Error("a manifest without a container was taken")
	}
}

func TestParseProgram(t *testing.T) {
	got, err := ParseProgram("/lab/kube-scheduler.args", []byte("--leader-elect=true\n--v=2\n"))
	if want := map[string]string{"--leader-elect": "true", "--v": "2"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	if got, err := ParseProgram("/var/lib/kubelet/config.yaml", []byte("kind: KubeletConfiguration\n")); err != nil || got != nil {
		t.Errorf("another file: %v, %v", got, err)
	}
	if _, err := ParseProgram(kube.ManifestPath("kube-apiserver"), []byte("spec: [")); err == nil {
		t.Error("a broken manifest was taken")
	}
}
