package trial_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/trial"
)

func TestMain(m *testing.M) { labtest.Main(m) }

//test:needs labs
func TestCopyShowsDamageAndLeavesNothing(t *testing.T) {
	testenv.SkipIfQuick(t)
	l, ctx := labtest.Up(t, 2, 0, nil), t.Context()
	m := l.Nodes[1]
	if err := etcd.Stop(ctx, l.Env, m); err != nil {
		t.Fatal(err)
	}
	server := found.ServerOf(survey.Record{}, m.Etcd.DataDir)
	if err := server.ReadFiles(ctx, m); err != nil {
		t.Fatal(err)
	}
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	t.Setenv("ETCD_WAL_DIR", filepath.Join(temp, "real"))

	said := ""
	try := func() *found.Trial { return trial.New(func(text string) { said = text })(ctx, m, server) }
	if got := try(); !got.Started || !strings.Contains(said, "Secrets") {
		t.Errorf("sound data: %+v, after %q", got, said)
	}

	file := datadir.DatabasePath(m.Etcd.DataDir)
	data := testenv.ReadFile(t, file)
	clear(data[2*os.Getpagesize():])
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := try(); got.Started || !got.Cause.IsDamage() {
		t.Errorf("without its pages: %+v", got)
	}
	if left, _ := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}
