package settings

import (
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/features"

	"github.com/etcdrill/etcdrill/lab/base/versions"
)

// versionedKeys has just the keys that not all releases have.
func TestVersionedKeys(t *testing.T) {
	lists, err := txtar.ParseFile(filepath.Join("testdata", "settings.txtar"))
	if err != nil {
		t.Fatal(err)
	}
	releases, all := map[int][]string{}, map[string]bool{}
	for _, f := range lists.Files {
		n, err := versions.Parse(f.Name)
		if err != nil {
			t.Fatal(err)
		}
		releases[n[1]] = strings.Fields(string(f.Data))
		for _, key := range releases[n[1]] {
			all[key] = true
			isSetting := key != "socket-options" && !strings.HasPrefix(key, featurePrefix)
			if isSetting && !IsKnown(key) {
				t.Errorf("a drill can't set %s, which etcd %s has", key, f.Name)
			}
		}
	}

	// A new embedded release may have other keys.
	now, err := versions.Parse(version.Version)
	if err != nil {
		t.Fatal(err)
	}
	var embedded []string
	config := reflect.TypeFor[embed.Config]()
	for field := range config.Fields() {
		field := field
		if field.Type.Kind() == reflect.Slice && field.Type.Elem().Kind() == reflect.Interface {
			continue // only for programs that embed etcd
		}
		if key, _, _ := strings.Cut(field.Tag.Get("json"), ","); key != "" && key != "-" {
			embedded = append(embedded, key)
		}
	}
	for feature := range features.DefaultEtcdServerFeatureGates {
		embedded = append(embedded, featurePrefix+string(feature))
	}
	for _, key := range embedded {
		if !slices.Contains(releases[now[1]], key) {
			t.Errorf("etcd %s has the key %s. Add the keys of this release to testdata/settings.txtar", version.Version, key)
		}
	}

	for _, k := range versionedKeys {
		if !all[k.key] {
			t.Errorf("no release has the key %s", k.key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		at := slices.IndexFunc(versionedKeys, func(k versionedKey) bool { return k.key == key })
		for minor, keys := range releases {
			if has := slices.Contains(keys, key); has != (at < 0 || versionedKeys[at].in(minor)) {
				t.Errorf("%s: it is %t that 3.%d has it, and the table says otherwise", key, has, minor)
			}
		}
	}
}

func TestForMinor(t *testing.T) {
	for name, c := range map[string]struct {
		minor      int
		have, want string
		says       []KeyChange
	}{
		"nothing to change": {7, "name: m1\nquota-backend-bytes: 5", "name: m1\nquota-backend-bytes: 5", nil},
		"a new key": {7, "experimental-corrupt-check-time: 5000000000\nname: m1", "name: m1\ncorrupt-check-time: 5000000000",
			[]KeyChange{{Key: "experimental-corrupt-check-time", Now: "corrupt-check-time"}}},
		"a feature": {7, "feature-gates: LeaseCheckpoint=true\nexperimental-initial-corrupt-check: true", "feature-gates: LeaseCheckpoint=true,InitialCorruptCheck=true",
			[]KeyChange{{Key: "experimental-initial-corrupt-check", Now: featurePrefix + "InitialCorruptCheck"}}},
		"3.6 has both keys": {6, "experimental-corrupt-check-time: 5\nmemory-mlock: true", "experimental-corrupt-check-time: 5\nmemory-mlock: true", nil},
		"3.6 refuses both at once": {6, "snapshot-catchup-entries: 50\nexperimental-snapshot-catch-up-entries: 50\nfeature-gates: InitialCorruptCheck=true\nexperimental-initial-corrupt-check: true",
			"snapshot-catchup-entries: 50\nfeature-gates: InitialCorruptCheck=true", nil},
		"which of two values?": {6, "snapshot-catchup-entries: 50\nexperimental-snapshot-catch-up-entries: 60", "snapshot-catchup-entries: 50\nexperimental-snapshot-catch-up-entries: 60",
			[]KeyChange{{Key: "experimental-snapshot-catch-up-entries"}}},
		"back to 3.5": {5, "feature-gates: CompactHashCheck=true,SetMemberLocalAddr=false\nsnapshot-catchup-entries: 50", "experimental-compact-hash-check-enabled: true\nexperimental-snapshot-catch-up-entries: 50",
			[]KeyChange{{Key: featurePrefix + "CompactHashCheck", Now: "experimental-compact-hash-check-enabled"}, {Key: featurePrefix + "SetMemberLocalAddr", Idle: true}, {Key: "snapshot-catchup-entries", Now: "experimental-snapshot-catch-up-entries"}}},
		"lost":             {6, "enable-v2: true", "enable-v2: true", []KeyChange{{Key: "enable-v2"}}},
		"lost, never used": {6, "enable-v2: false\nproxy: 'off'\nname: m1", "name: m1", []KeyChange{{Key: "enable-v2", Idle: true}, {Key: "proxy", Idle: true}}},
		"a section": {7, "experimental-peer-skip-client-san-verification: true\npeer-transport-security: {cert-file: /a}", "peer-transport-security:\n  cert-file: /a\n  skip-client-san-verification: true",
			[]KeyChange{{Key: "experimental-peer-skip-client-san-verification", Now: peerSection + "skip-client-san-verification"}}},
	} {
		have, err := ParseConfigFile([]byte(c.have))
		if err != nil {
			t.Fatal(err)
		}
		want, err := ParseConfigFile([]byte(c.want))
		if err != nil {
			t.Fatal(err)
		}
		got, says := have.ForMinor(c.minor)
		slices.SortFunc(says, func(a, b KeyChange) int { return strings.Compare(a.Key, b.Key) })
		if !maps.Equal(got.Flat(), want.Flat()) || !slices.Equal(says, c.says) {
			t.Errorf("%s: %v %v\nwant %v %v", name, got, says, want, c.says)
		}
		if again, _ := ParseConfigFile([]byte(c.have)); !maps.Equal(have.Flat(), again.Flat()) {
			t.Errorf("%s: the settings themselves were changed: %v", name, have)
		}
	}
}
