package rehearsal

import (
	"fmt"
	"math/rand/v2"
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
		"ETCD_SNAPSHOT_COUNT=${COUNT}":       "outside of the file",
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
	o := &Original{data: &originalData{Overview: &datadir.Overview{Size: 3 << 30, Database: datadir.Database{Storage: "3.7"}}}}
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
			want: "The Pod's limits are left out: cpu 200m, memory 1.5Gi|" +
				"This step applies limits to the lab: {break: throttle, member: all, cpu: 200m, memory: 1536MiB}",
		},
		"numbers, and more cores than throttle takes": {
			file: fmt.Sprintf(pod, "resources: {limits: {cpu: 16, memory: 1073741824}}"),
			want: "The Pod's limits are left out: cpu 16, memory 1073741824|" +
				"This step applies limits to the lab: {break: throttle, member: all, memory: 1GiB}",
		},
		"no quantity": {
			file: fmt.Sprintf(pod, "resources: {limits: {memory: {a: b}}}"),
			want: "The Pod's limits are left out: memory unreadable",
		},
		"only requests": {file: fmt.Sprintf(pod, "resources: {requests: {cpu: 100m}}")},
		"variables": {
			file: fmt.Sprintf(pod, "env: [{name: GOGC, value: '50'}, {name: GOMEMLIMIT, valueFrom: {a: b}}, {name: GOOGLE_KEY, value: x}]"),
			want: "Variables of the Go runtime are left out: GOGC=50, GOMEMLIMIT",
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
		if got := strings.Join(afterSettings, "|"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
