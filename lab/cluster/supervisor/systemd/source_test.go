package systemd

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

const ownersVariables = `# Ours.
ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2379
ETCD_FORCE_NEW_CLUSTER=true
ETCD_INITIAL_CLUSTER="a=http://a:2380"
`

// ownedUnit is a stopped unit whose files are in one directory. It is also its own host, with a systemctl that only names them.
type ownedUnit struct {
	source
	t   *testing.T
	dir string
}

func newOwnedUnit(t *testing.T) *ownedUnit {
	u := &ownedUnit{t: t, dir: t.TempDir()}
	u.put("etcd.service", "[Service]\nExecStart=/bin/etcd\n")
	u.put("env", ownersVariables)
	start, err := settings.ParseStart([]string{"etcd"}, strings.Fields(strings.ReplaceAll(ownersVariables, `"`, "")), "/", nil)
	u.must(err)
	start.DataDir = u.dir
	u.source = newSource(u, supervisor.Program{Unit: "etcd.service", Dir: u.dir, Member: &supervisor.Member{Start: start}})
	return u
}

func (u *ownedUnit) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	shown := lab.Quote([]string{"FragmentPath=" + u.dir + "/etcd.service", "EnvironmentFiles=" + u.dir + "/env (ignore_errors=no)"})
	c.Argv[2] = `sync() { :; }; systemctl() { printf '%s\n' ` + shown + "; }\n" + c.Argv[2]
	return ownHost{}.Run(ctx, c)
}

func (u *ownedUnit) must(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func (u *ownedUnit) put(name, text string) {
	file := filepath.Join(u.dir, name)
	u.must(os.MkdirAll(filepath.Dir(file), 0o700))
	u.must(os.WriteFile(file, []byte(text), 0o640))
}

func (u *ownedUnit) expect(name, want string) {
	u.t.Helper()
	got, err := os.ReadFile(filepath.Join(u.dir, name))
	u.must(err)
	info, err := os.Stat(filepath.Join(u.dir, name))
	u.must(err)
	if string(got) != want || info.Mode()&0o047 != 0o040 {
		u.t.Errorf("%s has mode %s and:\n%s\nwant:\n%s", name, info.Mode(), got, want)
	}
}

// configure writes the adopted settings with some changes, and does what a start would do to the files.
func (u *ownedUnit) configure(changes map[string]string) {
	u.t.Helper()
	wanted := settings.Found(&lab.Node{Etcd: lab.Etcd{Started: u.member.All}})
	wanted.Change(changes)
	text, err := wanted.Text()
	u.must(err)
	u.must(u.Write(u.t.Context(), text))
	_, err = u.prepareStart(u.t.Context())
	u.must(err)
}

func joining() map[string]string {
	return map[string]string{"initial-cluster": "a=http://a:2380,b=http://b:2380", "initial-cluster-state": "existing",
		"initial-cluster-token": "secret", "force-new-cluster": ""}
}

func TestTheSettingsOfAJoinEndAndLastingOnesStay(t *testing.T) {
	u := newOwnedUnit(t)
	u.configure(joining())
	lasting := strings.Replace(ownersVariables, "ETCD_FORCE_NEW_CLUSTER=true\n", "", 1)
	u.expect("env", strings.Replace(lasting, `2380"`, `2380,b=http://b:2380"`, 1)+"ETCD_INITIAL_CLUSTER_STATE=existing\n")
	if _, err := os.Stat(filepath.Join(u.dir, supervisor.StoppedFile)); err != nil {
		t.Errorf("the end of the lab would start it without data: %s", err)
	}

	anotherProcess := ownerFiles{host: u, dir: u.dir}
	u.must(anotherProcess.settle(t.Context()))
	u.expect("env", lasting)

	u.put(wantedFile, "force-new-cluster: true\n") // A rollback puts the old file back, and may start nothing.
	u.must(anotherProcess.settle(t.Context()))
	u.expect("env", ownersVariables)
}

func TestARollbackKeepsWhatTheOwnerHasEditedMeanwhile(t *testing.T) {
	u := newOwnedUnit(t)
	u.put("member/wal/0.wal", "")
	u.configure(map[string]string{"max-wals": "9", "initial-cluster": "ignored=http://a:1"})
	u.expect("env", ownersVariables+"ETCD_MAX_WALS=9\n")
	u.put("env", ownersVariables+"ETCD_MAX_WALS=9\nETCD_LOG_LEVEL=debug\n")
	u.configure(nil)
	u.expect("env", ownersVariables+"ETCD_LOG_LEVEL=debug\n")
}

func TestAConfigurationFileThatWasSetAsideComesBackWithItsComments(t *testing.T) {
	const text = "# Ours.\ndata-dir: data # relative\ninitial-cluster-state: new\n"
	u := newOwnedUnit(t)
	u.files.Config = filepath.Join(u.dir, "etcd.yml")
	u.member.All = map[string]string{"name": "default", "data-dir": "/srv/data", "initial-cluster-state": "new"}
	u.put(supervisor.ConfigTemplate, text)
	u.configure(joining())
	u.expect("etcd.yml", strings.Replace(text, "new", `"existing"`, 1)+"initial-cluster: \"a=http://a:2380,b=http://b:2380\"\n")
	u.must(u.files.settle(t.Context()))
	u.expect("etcd.yml", text)
}

func TestThePlanNamesTheFileOrRefuses(t *testing.T) {
	u := newOwnedUnit(t)
	wanted := u.adopted()
	maps.Copy(wanted, joining())
	lines, err := u.Preview(t.Context(), wanted, true)
	if err != nil || len(lines) != 2 || lines[0] != "remove force-new-cluster from "+u.dir+"/env" {
		t.Errorf("got %q, %v", lines, err)
	}
	u.expect("env", ownersVariables)

	u.put("env", "")
	u.put("start", "#!/bin/sh\nexec env $(fetch-settings) etcd\n")
	u.put("etcd.service", "[Service]\nExecStart="+u.dir+"/start\n")
	if _, err := u.Preview(t.Context(), wanted, true); lab.VerdictOf(err) != lab.Fail {
		t.Errorf("a script that hides the settings: %v", err)
	}
}
