package found

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
)

func TestCauseIsGoneOnlyAfterItsFix(t *testing.T) {
	binary := os.Getenv("ETCDRILL_BINARY")
	testenv.NeedsLinux(t, "this machine plays a host")
	if binary == "" {
		t.Skip("it needs the binary of make test")
	}
	dir := t.TempDir()
	key := filepath.Join(dir, "server.key")
	s := &Server{Binary: filepath.Join(dir, "etcd"), DataDir: dir, Argv: []string{"etcd", "--fast=true"}}
	s.Settings.All = map[string]string{"client-transport-security/key-file": key}
	s.Stored.Size = 1 << 60

	for _, c := range []struct {
		kind cause.Kind
		line string
		fix  func() error
	}{
		{cause.NoBinary, "Failed at step EXEC spawning " + s.Binary + ": No such file", func() error { return os.Symlink(binary, s.Binary) }},
		{cause.UnknownFlag, "flag provided but not defined: -fast", func() error { s.Argv = s.Argv[:1]; return nil }},
		{cause.Certificate, "open " + key + ": no such file", func() error { return os.WriteFile(key, []byte("key"), 0o600) }},
		{cause.DiskFull, "no space left on device", func() error { s.Stored.Size = 1; return nil }},
	} {
		s.Cause = cause.Cause{Kind: c.kind, Line: c.line}
		before := s.isCauseGone(t.Context(), shellHost{})
		if err := c.fix(); err != nil {
			t.Fatal(err)
		}
		if after := s.isCauseGone(t.Context(), shellHost{}); before || !after {
			t.Errorf("%s: gone before the fix: %t, and after it: %t", c.kind, before, after)
		}
	}

	for needed, want := range map[string]bool{"3.7.0": true, "3.8": false, "": false} {
		s.Cause = cause.Cause{Kind: cause.TooOld, Needed: needed}
		if got := s.isCauseGone(t.Context(), shellHost{}); got != want {
			t.Errorf("data of %q: got %t, want %t", needed, got, want)
		}
	}
}

func TestRoomIsMeasuredWhereTheWALWouldBeMade(t *testing.T) {
	testenv.NeedsLinux(t, "it runs the stat of GNU")
	s := &Server{DataDir: t.TempDir()}
	s.WALDir = filepath.Join(s.DataDir, "member", "wal")
	if !s.hasRoomAgain(t.Context(), shellHost{}) {
		t.Error("a WAL that doesn't exist yet has no room")
	}
}
