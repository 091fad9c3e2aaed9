package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/scenarios"
)

// keyEffect is a key of `cluster:`, with what shows in a lab that has it and in no lab without it.
type keyEffect struct {
	key, value string
	shows      string // This is a part of what describeLab returns.
}

// listKeyEffects groups the keys that can share a lab. fork is the directory of makeFork.
func listKeyEffects(fork string) [][]keyEffect {
	return [][]keyEffect{{
		{key: "members", value: "1", shows: "running: 1\n"},
		{key: "spares", value: "1", shows: "idle: 1\n"},
		{key: "tls", value: "off", shows: `"listen-client-urls":["http://`},
		{key: "heartbeat", value: "70ms", shows: `"heartbeat-interval":"70ms"`},
		{key: "election", value: "700ms", shows: `"election-timeout":"700ms"`},
		{key: "quota", value: "16MiB", shows: `"quota-backend-bytes":16777216`},
		{key: "snapshot-count", value: "1234", shows: `"snapshot-count":1234`},
		{key: "catch-up-entries", value: "77", shows: `"snapshot-catchup-entries":77`},
		{key: "flags", value: "{ETCD_MAX_WALS: 7}", shows: `"max-wals":7`},
		{key: "etcd", value: fork, shows: "this is a fork"},
	}, {
		{key: "members", value: "1", shows: "running: 1\n"},
		{key: "peers", value: "loopback", shows: `"initial-advertise-peer-urls":["http://127.0.0.1:`},
		{key: "etcd-of", value: "{m1: " + fork + "}", shows: "this is a fork"},
	}}
}

// keysInDrills maps the keys that need a whole drill to a shipped one, and to its step that can't pass without the key.
func keysInDrills() map[string]struct{ drill, step string } {
	return map[string]struct{ drill, step string }{
		"revive":                    {drill: "supervisor-revives", step: "revived: true"},
		"discovery":                 {drill: "dns-missing", step: "break: dns"},
		"sites":                     {drill: "site-loss", step: "member: east"},
		"round-trips":               {drill: "site-loss-witness", step: "latency.p50 > 40ms"},
		"disk":                      {drill: "disk-full", step: "break: fill-disk"},
		"leased-addresses":          {drill: "renumber-all", step: "break: renumber"},
		"kubernetes.control-planes": {drill: "api-behind-balancer", step: "check: api"},
		"kubernetes.workers":        {drill: "worker-lost", step: "member: w1"},
		"kubernetes.kubeadm":        {drill: "kube-new-machines", step: "check: api-pods"},
		"kubernetes.external-etcd":  {drill: "external-member-replaced", step: "cp1"},
		"kubernetes.spare-kubelets": {drill: "kube-new-machines", step: "member: m4, m5, m6"},
		"kubernetes.balancer":       {drill: "api-behind-balancer", step: "process: haproxy"},
		"kubernetes.virtual-ip":     {drill: "virtual-ip-moves", step: "check: virtual-ip"},
		"kubernetes.controllers":    {drill: "controller-failover", step: "check: api-lease"},
		"kubernetes.encrypt":        {drill: "encryption-key-lost", step: "break: encryption-key"},
	}
}

// keysInTests maps the remaining keys to the test that observes them, and to the text with which it sets them.
func keysInTests() map[string]struct{ file, sets string } {
	return map[string]struct{ file, sets string }{
		"kubernetes.api-flags": {file: "../../lab/kube/server_test.go", sets: "s.Kube.APIFlags ="},
		"adopt.name":           {file: "../../lab/engine/adopt_test.go", sets: "{name: prod}"},
		"adopt.hosts":          {file: "adopt_test.go", sets: "--adopt-hosts"},
		"adopt.unit":           {file: "adopt_test.go", sets: "--adopt-unit"},
		"adopt.ca":             {file: "../../drivers/ssh/adopt_test.go", sets: "a.CA ="},
		"adopt.cert":           {file: "../../drivers/ssh/adopt_test.go", sets: "a.Cert, a.Key ="},
		"adopt.key":            {file: "../../drivers/ssh/adopt_test.go", sets: "a.Cert, a.Key ="},
		"adopt.user":           {file: "adoptlost_test.go", sets: "--adopt-user"},
		"adopt.password-file":  {file: "adoptlost_test.go", sets: "--adopt-password-file"},
		"end.voters":           {file: "testdata/labs/end.txtar", sets: "--set VOTERS="},
		"end.learners":         {file: "testdata/labs/end.txtar", sets: "--set LEARNERS="},
		"end.skip":             {file: "testdata/labs/end.txtar", sets: "--set SKIP="},
	}
}

func TestEveryClusterAndEndKeyIsObserved(t *testing.T) {
	observed := []string{"kubernetes", "adopt"}
	for _, effect := range slices.Concat(listKeyEffects("")...) {
		observed = append(observed, effect.key)
	}
	for key, by := range keysInDrills() {
		file, err := scenarios.Find(by.drill)
		head, steps, _ := strings.Cut(string(file.Source), "\nsteps:")
		if err == nil && strings.Contains(head, strings.TrimPrefix(key, "kubernetes.")+":") && strings.Contains(steps, by.step) {
			observed = append(observed, key)
		}
	}
	for key, by := range keysInTests() {
		if strings.Contains(readAll(t, by.file), by.sets) {
			observed = append(observed, key)
		}
	}

	for prefix, part := range map[string]any{"": &lab.Spec{}, "kubernetes.": &lab.Kubernetes{}, "adopt.": &lab.Adopt{}, "end.": &lab.End{}} {
		for _, f := range drill.Fields(part) {
			if !slices.Contains(observed, prefix+f.Key) {
				t.Errorf("no test observes the effect of %s%s", prefix, f.Key)
			}
		}
	}
}

//test:needs labs
func TestClusterKeysHaveTheirEffect(t *testing.T) {
	t.Parallel()
	plain := describeLab(t, startWrittenLab(t, ""))
	for _, group := range listKeyEffects(makeFork(t)) {
		var keys []string
		for _, effect := range group {
			keys = append(keys, effect.key+": "+effect.value)
		}
		changed := describeLab(t, startWrittenLab(t, strings.Join(keys, ", ")))
		for _, effect := range group {
			if !strings.Contains(changed, effect.shows) {
				t.Errorf("a lab with %s: %s doesn't show %s", effect.key, effect.value, effect.shows)
			}
			if strings.Contains(plain, effect.shows) {
				t.Errorf("a lab without %s also shows %s", effect.key, effect.shows)
			}
		}
	}
}

//test:needs labs
func TestBinaryIsAskedForItsSettings(t *testing.T) {
	t.Parallel()
	l := startWrittenLab(t, "members: 1, spares: 1, etcd-of: {m1: "+makeFork(t)+"}")
	for key, want := range map[string]string{
		"max-txn-ops":       "[] <nil>",
		"max-wals":          "[max-wals has no effect on m1:",
		"vendor-cache":      "[vendor-cache has no effect on m2:",
		"enable-v2":         "[enable-v2 has no effect on m1, m2:",
		"raft-read-timeout": "[raft-read-timeout has no effect:",
		"vendor-cash":       `[] unknown etcd setting "vendor-cash"`,
	} {
		got := fmt.Sprint(settings.Verify(t.Context(), l.Spec, l.Nodes, map[string]string{key: "1"}))
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
}

func startWrittenLab(t *testing.T, keys string) *labtest.Lab {
	t.Helper()
	text := "apiVersion: etcdrill/v1\nkind: Drill\nname: d\ntitle: D\nsteps: [{check: quorum}]\ncluster: {" + keys + "}\n"
	d, err := drill.Parse("d.yaml", []byte(text), engine.NewCatalog(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return labtest.Up(t, 0, 0, func(spec *lab.Spec) { *spec = d.Cluster })
}

// describeLab returns the numbers of running and idle nodes, and the log of the first member.
func describeLab(t *testing.T, l *labtest.Lab) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	running := 0
	for _, m := range l.Nodes {
		state, err := m.Etcd.State(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if state.Running {
			running++
		}
	}
	log, err := l.Nodes[0].Etcd.Log(ctx, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("running: %d\nidle: %d\n%s", running, len(l.Nodes)-running, log)
}

// makeFork returns a directory with an etcd that announces itself, has the flag --vendor-cache and lacks --max-wals.
func makeFork(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	fork, upstream := t.TempDir(), filepath.Join(t.TempDir(), "etcd")
	for _, link := range []string{upstream, filepath.Join(fork, "etcdctl")} {
		if err := os.Symlink(cmp.Or(os.Getenv("ETCDRILL_BINARY"), self), link); err != nil {
			t.Fatal(err)
		}
	}
	script := `#!/bin/sh
echo this is a fork >&2
case $2 in --vendor-cache) set -- --version ;; --max-wals) set -- --undefined ;; esac
exec ` + lab.Quote([]string{upstream}) + ` "$@"` + "\n"
	if err := testenv.WriteProgram(filepath.Join(fork, "etcd"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	return fork
}
