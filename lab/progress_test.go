package lab_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestProgress(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "events"))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var said []string
		e := &lab.Env{Cluster: &lab.Cluster{}, Journal: lab.NewJournal(file, time.Now(), func(e lab.Event) { said = append(said, e.Text) })}
		ctx, stop := e.ShowProgress(t.Context(), "", "restore")
		time.Sleep(11 * time.Second) // nothing is known to be large yet
		inner, stopInner := e.ShowProgress(ctx, "", "download")
		if _, err := lab.CountBytes(inner, 500_000_000).Write(make([]byte, 2_000_000)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(11 * time.Second)
		stopInner()
		time.Sleep(11 * time.Second)
		stop()
		time.Sleep(time.Minute)
		if want := []string{"download: 2 of 500 MB (10s)", "restore: still running (30s)"}; !slices.Equal(said, want) {
			t.Errorf("%q, want %q", said, want)
		}
		if got := e.Timeout(time.Minute); got != 155*time.Second {
			t.Errorf("a minute has become %s", got)
		}
	})
}

func TestProgressNamesTheCauseOfAWaitPlainly(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "events"))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var said string
		e := &lab.Env{Cluster: &lab.Cluster{}, Journal: lab.NewJournal(file, time.Now(), func(e lab.Event) { said = e.Text })}
		ctx, stop := e.ShowProgress(t.Context(), "", "verify")
		ctx, cancel := context.WithTimeout(ctx, 65*time.Second)
		defer cancel()
		_ = lab.Until(ctx, "a leader", func(context.Context) error { return errors.New("m1: rpc error: code = Unavailable desc = EOF") })
		stop()
		if want := "waiting for a leader: m1: EOF"; !strings.Contains(said, want) {
			t.Errorf("%q, want %q", said, want)
		}
	})
}
