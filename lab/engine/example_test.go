package engine_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/reports"
)

// A program or a Go test runs a drill, and writes the files that `etcdrill run` writes.
// Later releases keep the names that this example uses.
//
// The hosts of a lab run etcdrill itself. Install it as the README says, and name it:
//
//	export ETCDRILL_BINARY=$(command -v etcdrill)
func Example() {
	source, err := os.ReadFile("my-first.yaml")
	if err != nil {
		log.Fatal(err)
	}
	d, err := drill.Parse("my-first.yaml", source, engine.NewCatalog(), nil)
	if err != nil {
		log.Fatal(err)
	}
	driver := local.New(local.Options{Binary: os.Getenv("ETCDRILL_BINARY")})
	report, err := engine.Run(context.Background(), d, driver, engine.Options{Out: "etcdrill-runs"})
	if err != nil {
		log.Fatal(err)
	}
	if err := reports.Write(filepath.Join("etcdrill-runs", report.ID), report); err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.Verdict, report.Reason)
}

// The example works, also twice in a row.
//
//test:needs labs
func TestExample(t *testing.T) {
	testenv.SkipIfQuick(t)
	if os.Getenv("ETCDRILL_BINARY") == "" {
		t.Skip("make test-labs runs it")
	}
	t.Setenv("ETCDRILL_HOME", t.TempDir())
	t.Chdir(t.TempDir())
	drill := "apiVersion: etcdrill/v1\nkind: Drill\nname: my-first\ntitle: A value is written\ncluster: {members: 1, heartbeat: 10ms, election: 100ms}\nsteps: [{do: put, key: color, value: blue}]\n"
	if err := os.WriteFile("my-first.yaml", []byte(drill), 0o644); err != nil {
		t.Fatal(err)
	}
	Example()
	Example()
	for _, file := range []string{"events.ndjson", "history.jsonl", reports.FileJSON, reports.FileHTML, reports.FileMarkdown, reports.FileJUnit, "nodes/m1/etcd.log"} {
		if found, err := filepath.Glob(filepath.Join("etcdrill-runs", "my-first-*", file)); err != nil || len(found) != 2 {
			t.Errorf("%s of two runs: %q, %v", file, found, err)
		}
	}
}
