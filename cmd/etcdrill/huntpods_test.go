package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/hunt"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/kubeapi"
)

// A hunt in real Pods, with the image of `make dist` and an S3 server on this machine.
//
//test:needs pods
func TestHuntInPods(t *testing.T) {
	server, image := os.Getenv("ETCDRILL_S3"), os.Getenv("ETCDRILL_IMAGE")
	if server == "" || image == "" {
		t.Skip("make test-hunt runs it")
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "drill")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "not-a-secret")
	b := elsewhere(t, "docker")
	id := ownName("hunted")
	t.Setenv("KUBECONFIG", filepath.Join(b.dir, "home", "docker", id, "kubeconfig"))
	command := func(stdin io.Reader, args ...string) string {
		t.Helper()
		cmd := b.command(args...)
		var said bytes.Buffer
		cmd.Stdin, cmd.Stderr = stdin, &said
		out, err := cmd.Output()
		var ended *exec.ExitError
		if found := errors.As(err, &ended) && args[0] == "hunt" && (ended.ExitCode() == exit.Fail || ended.ExitCode() == exit.Unknown); err != nil && !found {
			t.Fatalf("%s: %v\n%s%s", args, err, out, said.String())
		}
		return string(out)
	}
	t.Cleanup(func() { command(nil, "down", id) })
	command(nil, "up", id, "--members", "1", "--control-planes", "1", "--workers", "1")
	archive, err := os.Open(image)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	imported := strings.Fields(command(archive, "exec", "w1", "ctr", "-a", kube.Runtime, "-n", "k8s.io", "images", "import", "-"))
	route := strings.Fields(command(nil, "exec", "w1", "ip", "route", "show", "default"))
	if len(imported) < 2 || len(route) < 3 {
		t.Fatalf("image %q, route %q", imported, route)
	}

	l, err := net.Listen("tcp", net.JoinHostPort(route[2], "0")) // this machine, as the Pods see it
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	l.Close()
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "hunts"), 0o700); err != nil {
		t.Fatal(err)
	}
	s3 := exec.Command(server, "--access", "drill", "--secret", "not-a-secret", "--port", addr, "posix", "--nometa", root)
	if err := s3.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		s3.Process.Kill()
		s3.Wait()
	}()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := lab.Until(ctx, "the S3 server to answer", func(ctx context.Context) error {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err == nil {
			c.Close()
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}

	var s hunt.Summary
	out := command(nil, "hunt", "--on", "kubernetes", "--context", "m1", "--image", imported[1], "--store", "s3://hunts/one?endpoint=http://"+addr, "--for", "40s", "-o", "json")
	if err := json.Unmarshal([]byte(out), &s); err != nil || s.Judged == 0 {
		t.Errorf("%v: %s", err, out)
	}
	api, err := kubeapi.OpenNamed("", "m1")
	if err != nil {
		t.Fatal(err)
	}
	if _, jobs, err := api.Send(t.Context(), "GET", "/apis/batch/v1/jobs", "", ""); err != nil || !strings.Contains(jobs, `"items":[]`) {
		t.Errorf("left: %s, %v", jobs, err)
	}
}
