package gameday

import (
	"testing"
	"time"
)

func TestAFreshCopyIsAsOldAsItsNameSays(t *testing.T) {
	copied := time.Now()
	for file, want := range map[string]time.Time{
		"/tmp/etcd-2024-03-01T02:00:00Z.db": time.Date(2024, 3, 1, 2, 0, 0, 0, time.UTC),
		"/srv/setup-2024-03-01/etcd.db":     copied,
	} {
		if got := dateSnapshot(file, copied); !got.Equal(want) {
			t.Errorf("%s: %s, want %s", file, got, want)
		}
	}
}
