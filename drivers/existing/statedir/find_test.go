package statedir

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

// sight is a cluster with default names on hosts. Without an ID it has no data.
func sight(unit, id string, hosts ...string) Sighting {
	s := Sighting{Places: hosts, UnitTyped: unit != "etcd"}
	s.Unit = unit
	s.IDs = strings.Fields(id)
	for _, h := range hosts {
		m := Member{Place: h, Machine: h, Traits: []string{h}, Service: unit, DataDir: "/" + unit, HasData: id != ""}
		s.Members = append(s.Members, m)
	}
	return s
}

func (s Sighting) with(change func(*Member)) Sighting {
	for i := range s.Members {
		change(&s.Members[i])
	}
	return s
}

func (s Sighting) down() Sighting {
	s.Members = nil
	return s
}

func find(t *testing.T, root string, s Sighting) string {
	t.Helper()
	dir, err := Find(t.Context(), root, s, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestClusterIsKnownByWhatItIs(t *testing.T) {
	reinstall := func(m *Member) { m.Machine += " anew" }
	for name, c := range map[string]struct {
		now  Sighting
		same bool
	}{
		"a host is added":           {sight("etcd", "1", "a", "b", "c", "d"), true},
		"hosts are left out":        {sight("etcd", "1", "c"), true},
		"hosts are renamed":         {sight("etcd", "1", "a", "b").with(func(m *Member) { m.Place += ".example" }), true},
		"restored":                  {sight("etcd", "2", "a", "b", "d"), true},
		"restored elsewhere":        {sight("etcd", "2", "a").with(func(m *Member) { m.DataDir = "/restored" }), true},
		"no data":                   {sight("etcd", "", "a", "b"), true},
		"reinstalled without data":  {sight("etcd", "", "a", "b").with(reinstall), true},
		"all hosts are down":        {sight("etcd", "", "b").down(), true},
		"another unit":              {sight("events", "2", "a", "b", "c"), false},
		"another unit, all down":    {sight("events", "", "a", "b", "c").down(), false},
		"the same ID elsewhere":     {sight("etcd", "1", "x", "y"), false},
		"the same ID on clones":     {sight("etcd", "1", "x").with(func(m *Member) { m.Machine = "a" }), false},
		"the same ID and addresses": {sight("etcd", "1", "a", "b", "c").with(reinstall), false},
		"one host is reused":        {sight("etcd", "2", "c", "x", "y"), false},
	} {
		root := t.TempDir()
		first := find(t, root, sight("etcd", "1", "a", "b", "c"))
		second := find(t, root, c.now)
		if same := second == first; same != c.same {
			t.Errorf("%s: the same directory: %t", name, same)
		}
		if len(c.now.Members) > 0 && find(t, root, c.now) != second {
			t.Errorf("%s: it gets another directory each time", name)
		}
	}
}

func TestEndpointsAreKnownByMoreThanTheID(t *testing.T) {
	at := func(id, endpoint, ca string, peers ...string) Sighting {
		routable := len(peers) > 0 && peers[0][0] == endpoint[0]
		return Sighting{IDs: []string{id}, Endpoints: []string{endpoint}, CA: ca, Peers: peers, Routable: routable}
	}
	for name, c := range map[string]struct {
		first, second Sighting
		same          bool
	}{
		"default names":         {at("1", "a:2379", ""), at("1", "b:2379", ""), false},
		"another member":        {at("1", "a:2379", "", "a:2380", "b:2380"), at("1", "b:2379", "", "b:2380", "a:2380"), true},
		"restored":              {at("1", "a:2379", "", "a:2380"), at("2", "a:2379", "", "a:2380"), true},
		"another local port":    {at("1", "localhost:1", "x", "e:2380"), at("1", "localhost:2", "x", "e:2380"), true},
		"the same chart":        {at("1", "localhost:1", "x", "e:2380"), at("1", "localhost:1", "y", "e:2380"), false},
		"the same port-forward": {at("1", "localhost:1", ""), at("2", "localhost:1", ""), false},
	} {
		root := t.TempDir()
		if same := find(t, root, c.first) == find(t, root, c.second); same != c.same {
			t.Errorf("%s: the same directory: %t", name, same)
		}
	}
}

// saveLegacy saves a snapshot where release 82ffc7a would, and returns its file.
func saveLegacy(t *testing.T, root, name, id string, hosts ...string) string {
	t.Helper()
	file := filepath.Join(root, "clusters", HashName(hosts...), lab.BackupsDir, name)
	for _, ext := range []string{".db", ".json"} {
		if err := lifecycle.WriteJSON(file+ext, backup.Backup{Cluster: id}); err != nil {
			t.Fatal(err)
		}
	}
	return file + ".db"
}

func wantSnapshots(t *testing.T, dir string, want ...string) {
	t.Helper()
	if got, _ := fs.Glob(os.DirFS(filepath.Join(dir, lab.BackupsDir)), "*.db"); !slices.Equal(got, want) {
		t.Errorf("it has %q, want %q", got, want)
	}
}

func TestLegacyDirectoriesOfOneClusterAreMerged(t *testing.T) {
	root := t.TempDir()
	files := []string{saveLegacy(t, root, "one", "1", "a", "b"), saveLegacy(t, root, "two", "2", "a", "b", "c")}
	saveLegacy(t, root, "twin", "2", "x")
	wantSnapshots(t, find(t, root, sight("etcd", "2", "a", "b", "c", "d")), "one.db", "two.db")
	for _, file := range files {
		if _, err := os.Stat(file); err != nil {
			t.Errorf("a path that scripts may have: %v", err)
		}
	}
}

func TestLegacyDirectoryOfTwoClustersIsDivided(t *testing.T) {
	for _, order := range [][]int{{0, 1}, {1, 0}} {
		root := t.TempDir()
		saveLegacy(t, root, "etcd", "1", "a")
		saveLegacy(t, root, "events", "2", "a")
		both := []Sighting{sight("etcd", "1", "a"), sight("events", "2", "a")}
		for _, i := range order {
			s := both[i]
			s.Others = []Sighting{both[1-i]}
			wantSnapshots(t, find(t, root, s), s.Unit+".db")
		}
	}
}
