package evidence

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// passed is a test that began so many days after 1970-01-01, where the clock of promtool starts.
func passed(day int) lab.RestoreTest {
	at := time.Unix(0, 0).UTC().AddDate(0, 0, day)
	return lab.RestoreTest{Version: 1, At: at, Source: "/backups", Verdict: lab.Pass, File: fmt.Sprintf("night-%d.db", day),
		Bytes: 20512, Taken: at.Add(-time.Hour), Revision: 1234567890, Keys: 7, RestoreSeconds: 1.5,
		Checks: []lab.RestoreCheck{{Name: "whole", Verdict: lab.Pass, Text: "the checksum matches"}}}
}

func read(t *testing.T, file string) string { return string(testenv.ReadFile(t, file)) }

func add(t *testing.T, dir string, test lab.RestoreTest) string {
	t.Helper()
	page, err := AddToHistory(dir, test)
	testenv.Must(t, err)
	return page
}

func wantHistory(t *testing.T, dir string, want ...lab.RestoreTest) {
	t.Helper()
	if got, err := ReadHistory(dir); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("history: %+v, %v\nwant %+v", got, err, want)
	}
}

func TestHistoryIsOldestFirst(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "not", "yet")
	wantHistory(t, dir)
	add(t, dir, passed(2))
	add(t, dir, passed(1))
	wantHistory(t, dir, passed(1), passed(2))
}

func TestHistorySurvivesTornLine(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, logFile)
	add(t, dir, passed(1))
	testenv.Must(t, os.WriteFile(log, []byte(read(t, log)+`{"version":1,"at":"19`), 0o644))
	wantHistory(t, dir, passed(1))
	add(t, dir, passed(2))
	wantHistory(t, dir, passed(1), passed(2))
}

func TestDamagedHistoryIsReportedAndKept(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, logFile)
	testenv.Must(t, os.WriteFile(log, []byte("damaged\n"), 0o644))
	if _, err := AddToHistory(dir, passed(1)); err == nil || !strings.Contains(err.Error(), log+":1") {
		t.Errorf("the error doesn't name the line: %v", err)
	}
	if got := read(t, log); !strings.HasPrefix(got, "damaged\n") || !strings.Contains(got, "night-1.db") {
		t.Errorf("the log lost a line: %s", got)
	}
}

func TestRunsAtOnceLoseNothing(t *testing.T) {
	dir := t.TempDir()
	var tests []lab.RestoreTest
	for day := range 12 {
		tests = append(tests, passed(day))
	}
	testenv.Must(t, lab.Each(tests, func(_ int, test lab.RestoreTest) error {
		_, err := AddToHistory(dir, test)
		return err
	}))
	wantHistory(t, dir, tests...)
	page := read(t, filepath.Join(dir, pageFile))
	for _, test := range tests {
		if !strings.Contains(page, test.File) {
			t.Errorf("the page lacks %s", test.File)
		}
	}
}
