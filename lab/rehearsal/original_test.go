package rehearsal

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

func listSettingsFiles() map[string]string {
	return map[string]string{
		"configuration": `name: SECRET
data-dir: /SECRET
election-timeout: 2500
max-txn-ops: 512
backend-batch-interval: 50000000
experimental-distributed-tracing-address: SECRET:4317
client-transport-security: {key-file: /SECRET.key}
`,
		"environment": `#[Member]
ETCD_NAME="SECRET"
export ETCD_ELECTION_TIMEOUT=2500 # for the WAN
#ETCD_HEARTBEAT_INTERVAL="300"
ETCD_QUOTA_BACKEND_BYTES=""
ETCD_ROOT_PASSWORD=SECRET
ETCD_AUTH_TOKEN=jwt,priv-key=/SECRET
ETCD_FORCE_NEW_CLUSTER=true
DAEMON_ARGS="--max-txn-ops 512 --backend-batch-interval=50ms"
`,
		"manifest": `apiVersion: v1
kind: Pod
spec:
  containers:
  - name: etcd
    image: example.com/etcd
    command: [etcd, --wal-dir=/SECRET, --election-timeout=$(SLOW), --backend-batch-interval, 50ms, "--initial-cluster=a=https://SECRET:1"]
    env: [{name: SLOW, value: "2500"}, {name: ETCD_MAX_TXN_OPS, value: "512"}]
`,
		"unit": `[Unit]
Description=etcd --max-wals 3
[Service]
Environment="ETCD_MAX_TXN_OPS=512" SLOW=2500
Environment=ETCD_ROOT_PASSWORD=SECRET
ExecStart=/usr/bin/etcd --max-wals 9
ExecStart=
ExecStart=-/usr/local/bin/etcd --name %H \
# --heartbeat-interval 300 \
  --election-timeout ${SLOW} --data-dir ${DATA} \
  --backend-batch-interval="50ms" $DAEMON_ARGS
`,
		"compose": `x-common: &common
  image: example.com/etcd
  restart: always
services:
  app: {image: example.com/etcd-browser, environment: [ETCD_MAX_WALS=3]}
  etcd1:
    <<: *common
    restart: unless-stopped
    environment:
      ETCD_MAX_TXN_OPS: 512
      ETCD_ROOT_PASSWORD: SECRET
    command: >
      etcd --name ${NAME} --election-timeout=${SLOW:-2500}
      --backend-batch-interval 50ms
`,
		"statefulset": `kind: ConfigMap
metadata: {name: tuning}
data: {MAX_TXN_OPS: "512"}
---
kind: StatefulSet
spec:
  template:
    spec:
      containers:
      - name: db
        image: example.com/etcd
        envFrom: [{configMapRef: {name: tuning}, prefix: ETCD_}]
        env: [{name: SLOW, value: 2500}, {name: ETCD_ROOT_PASSWORD, value: SECRET}]
        command:
        - sh
        - -c
        - exec etcd --name ${HOSTNAME} --election-timeout $SLOW --backend-batch-interval 50ms
`}
}

func readOriginal(t *testing.T, text string) (*Original, error) {
	t.Helper()
	file := testenv.TempFile(t, "file", text)
	o := &Original{}
	t.Cleanup(func() { _ = o.Close() })
	return o, o.AddFile(t.Context(), file)
}

// applyTo returns a default Spec after a change and Apply. given is the one key that the user has set.
func applyTo(t *testing.T, o *Original, given string, change func(*lab.Spec)) lab.Spec {
	t.Helper()
	var spec lab.Spec
	drill.Defaults(&spec)
	change(&spec)
	if err := o.Apply(t.Context(), nil, &spec, func(key string) bool { return key == given }); err != nil {
		t.Fatal(err)
	}
	return spec
}

func encodeUTF16(text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		data = append(data, byte(unit), byte(unit>>8))
	}
	return string(data)
}

func TestEachKindOfFileGivesTheSameSettingsAndNoSecret(t *testing.T) {
	for kind, text := range listSettingsFiles() {
		for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), encodeUTF16(text)} {
			o, err := readOriginal(t, saved)
			if err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
			spec := applyTo(t, o, "", func(*lab.Spec) {})
			got := fmt.Sprint(spec.Heartbeat, spec.Election, spec.Flags)
			if got != "100ms 2.5s map[backend-batch-interval:50ms max-txn-ops:512]" {
				t.Errorf("%s: got %s", kind, got)
			}
			if facts := fmt.Sprint(spec.Origin.Facts); strings.Contains(facts, "SECRET") || !strings.Contains(facts, "max-txn-ops=512") {
				t.Errorf("%s: the report would say %s", kind, facts)
			}
		}
	}
}

func TestMutilatedSettingsLeakNoSecret(t *testing.T) {
	for kind, text := range listSettingsFiles() {
		random := rand.New(rand.NewPCG(1, 2))
		for range 40 {
			at := random.IntN(len(text))
			o, err := readOriginal(t, text[:at]+text[at+1:])
			if err != nil {
				continue
			}
			spec := applyTo(t, o, "", func(*lab.Spec) {})
			if all := fmt.Sprint(spec.Flags, spec.Origin.Facts); strings.Contains(strings.ToUpper(all), "SECRET") {
				t.Errorf("%s without byte %d: %s", kind, at, all)
			}
		}
	}
}

func TestUselessOriginalsAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"":                                   "empty",
		"hello":                              "no snapshot, etcd configuration",
		"name: web\nport: 80":                "no snapshot, etcd configuration",
		"kind: Service":                      "no Pod",
		"ETCD_CONFIG_FILE=/etc/etcd.yml":     "Name that file instead",
		"ETCD_ELECTION_TIMEOUT=5s":           "milliseconds",
		"services: {web: {image: nginx}}":    "no service that starts etcd",
		"[Service]\nExecStart=/bin/nginx":    "neither starts etcd",
		strings.Repeat("\x01\x02\x03", 5000): "a database",
	} {
		if _, err := readOriginal(t, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %q", text, err, want)
		}
	}
}

func TestTheDrillGoesBeforeTheOriginal(t *testing.T) {
	o, err := readOriginal(t, "{heartbeat-interval: 500, election-timeout: 5000, max-wals: 9, snapshot-count: 7}")
	if err != nil {
		t.Fatal(err)
	}
	spec := applyTo(t, o, "election", func(s *lab.Spec) { s.Flags = map[string]string{"max-wals": "2"} })
	if spec.Election != time.Second || spec.Valid() != nil || spec.Flags["max-wals"] != "2" || spec.Snapshots != 7 {
		t.Errorf("got %+v", spec)
	}
	if facts := fmt.Sprint(spec.Origin.Facts); !strings.Contains(facts, "flag: election-timeout=5000, heartbeat-interval=500, max-wals=9") {
		t.Errorf("the report would say %s", facts)
	}
}

func TestLabsThatCannotHoldTheDataAreRefused(t *testing.T) {
	o := &Original{data: &originalData{Overview: &datadir.Overview{Size: 3 << 30, Storage: "3.7"}}}
	for want, change := range map[string]func(*lab.Spec){
		"don't fit the quota": func(s *lab.Spec) { s.Quota = 1 << 30 },
		"can't read the data": func(s *lab.Spec) { s.Etcd = "3.5.12" },
		"would act on":        func(s *lab.Spec) { s.Kube = lab.Kubernetes{ControlPlanes: 1, Workers: 1} },
	} {
		spec := applyTo(t, o, "", change)
		if err := spec.Valid(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	spec := applyTo(t, o, "", func(s *lab.Spec) { s.Kube.ControlPlanes = 1 })
	if spec.Valid() != nil || spec.Quota <= 3<<30 || !spec.Kube.Isolated {
		t.Errorf("want room for the data and isolated API servers, got %+v", spec)
	}
}

func TestLimitsAreListedWithTheStepThatAppliesThem(t *testing.T) {
	const pod = "kind: Pod\nspec:\n  containers:\n" +
		"  - {name: proxy, command: [proxy], resources: {limits: {memory: 7Mi}}, env: [{name: GOGC, value: '7'}]}\n" +
		"  - {name: etcd, command: [etcd, --snapshot-count=5], %s}\n"
	for name, c := range map[string]struct{ file, want string }{
		"both limits": {
			file: fmt.Sprintf(pod, "resources: {limits: {cpu: 200m, memory: 1.5Gi}}"),
			want: "Its limits are left out: cpu 200m, memory 1.5Gi|" +
				"This step applies limits to the lab: {break: throttle, member: all, cpu: 200m, memory: 1536MiB}",
		},
		"numbers, and more cores than throttle takes": {
			file: fmt.Sprintf(pod, "resources: {limits: {cpu: 16, memory: 1073741824}}"),
			want: "Its limits are left out: cpu 16, memory 1073741824|" +
				"This step applies limits to the lab: {break: throttle, member: all, memory: 1GiB}",
		},
		"no quantity": {
			file: fmt.Sprintf(pod, "resources: {limits: {memory: {a: b}}}"),
			want: "Its limits are left out: memory unreadable",
		},
		"only requests": {file: fmt.Sprintf(pod, "resources: {requests: {cpu: 100m}}")},
		"variables": {
			file: fmt.Sprintf(pod, "env: [{name: GOGC, value: '50'}, {name: GOMEMLIMIT, valueFrom: {a: b}}, {name: GOOGLE_KEY, value: x}]"),
			want: "Variables of the Go runtime are left out: GOGC=50, GOMEMLIMIT|Left out. Variables that etcd doesn't read: GOOGLE_KEY",
		},
		"environment file": {
			file: "ETCD_SNAPSHOT_COUNT=5\nGOMEMLIMIT=\"200MiB\"\n",
			want: "Variables of the Go runtime are left out: GOMEMLIMIT=200MiB",
		},
	} {
		o, err := readOriginal(t, c.file)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		afterSettings := applyTo(t, o, "", func(*lab.Spec) {}).Origin.Facts[1:]
		afterSettings = slices.DeleteFunc(afterSettings, func(fact string) bool { return strings.HasSuffix(fact, "containers: proxy") })
		if got := strings.Join(afterSettings, "|"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhatAFileCannotGiveIsListed(t *testing.T) {
	for name, c := range map[string]struct {
		file string
		want []string
	}{
		"only comments":      {file: "## etcd(1)\n# ETCD_NAME=\"x\"\n", want: []string{"Settings of file: none"}},
		"value from outside": {file: "ETCD_SNAPSHOT_COUNT=${COUNT}", want: []string{"not in the file: snapshot-count"}},
		"locked memory":      {file: "memory-mlock: true", want: []string{"Settings of file: none", "has its own: memory-mlock"}},
		"unit": {
			file: "[Service]\nEnvironmentFile=-/etc/default/etcd\nNice=-10\nCPUQuota=50%\nMemoryMax=2G\n" +
				"ExecStart=/usr/bin/etcd --quota-backend-bytes ${QUOTA} $DAEMON_ARGS",
			want: []string{"--like: /etc/default/etcd", "unit: Nice", "cpu: 500m, memory: 2GiB",
				"file: quota-backend-bytes", "Flags that come from"},
		},
		"compose": {
			file: "services:\n  a: {image: bitnami/etcd, env_file: .env, mem_limit: 512m, ulimits: {}, environment: [ETCD_MAX_WALS]}\n" +
				"  b: {image: bitnami/etcd}",
			want: []string{"--like: .env", "service a: ulimits", "memory: 512MiB", "file: max-wals", "Other members: b"},
		},
		"statefulset with a script": {
			file: "kind: StatefulSet\nspec: {template: {spec: {initContainers: [{name: chown}], containers: [{name: etcd, image: bitnami/etcd, " +
				"command: [/scripts/setup.sh], envFrom: [{secretRef: {name: more}}], ports: [], env: [{name: ETCD_MAX_WALS, value: '3'}]}]}}}",
			want: []string{"max-wals=3", "starts etcd: /scripts/setup.sh", "the file: more", "container: ports", "Other containers: chown"},
		},
	} {
		o, err := readOriginal(t, c.file)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		facts := strings.Join(applyTo(t, o, "", func(*lab.Spec) {}).Origin.Facts, "\n")
		for _, want := range c.want {
			if !strings.Contains(facts, want) {
				t.Errorf("%s: want %q in:\n%s", name, want, facts)
			}
		}
	}
}

func TestAWrongValueIsNamedWithoutDoubtingTheFormat(t *testing.T) {
	_, err := readOriginal(t, "max-wals: 3\nelection-timeout: 5s")
	if err == nil || !strings.HasPrefix(err.Error(), "election-timeout") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyManifestsMayBeLargerThanOneMiB(t *testing.T) {
	padding := strings.Repeat("# a comment\n", 2<<20/12)
	if _, err := readOriginal(t, listSettingsFiles()["manifest"]+padding); err != nil {
		t.Error(err)
	}
	if _, err := readOriginal(t, "max-wals: 3\n"+padding); err == nil || !strings.Contains(err.Error(), "at most 1MiB") {
		t.Errorf("got %v, want a refusal", err)
	}
}

// fetcher counts the releases that it is asked for.
type fetcher struct {
	lab.Driver
	calls *int
}

func (f fetcher) FindEtcd(_ context.Context, spec lab.Spec) (lab.Spec, error) {
	*f.calls++
	return spec, nil
}

func TestADryRunFetchesNoEtcd(t *testing.T) {
	for isDry, want := range map[bool]int{true: 0, false: 1} {
		o, err := readOriginal(t, "services: {etcd: {image: 'example.com/etcd:v3.5.12'}}")
		if err != nil {
			t.Fatal(err)
		}
		o.IsDry = isDry
		var spec lab.Spec
		calls := 0
		err = o.Apply(t.Context(), fetcher{calls: &calls}, &spec, func(string) bool { return false })
		if err != nil || calls != want || spec.Etcd != "3.5.12" {
			t.Errorf("dry %t: %d calls, etcd %q, %v", isDry, calls, spec.Etcd, err)
		}
	}
}

func TestADropInWithACommandReplacesTheFlagsOfItsUnit(t *testing.T) {
	var o Original
	for _, start := range []string{"etcd --election-timeout=5000", "\nExecStart=etcd --max-wals=3"} {
		testenv.Must(t, o.AddFile(t.Context(), testenv.TempFile(t, "unit", "[Service]\nExecStart="+start)))
	}
	if len(o.settings) != 1 || o.settings["max-wals"] != "3" {
		t.Errorf("got %v", o.settings)
	}
}

func TestADefaultReplacesNoSettingOfAnEarlierFile(t *testing.T) {
	var o Original
	for _, text := range []string{"ETCD_AUTO_COMPACTION_MODE=revision", "ETCD_AUTO_COMPACTION_RETENTION=1000"} {
		testenv.Must(t, o.AddFile(t.Context(), testenv.TempFile(t, "variables", text)))
	}
	if mode := o.settings["auto-compaction-mode"]; mode != "revision" {
		t.Errorf("got %q", mode)
	}
}
