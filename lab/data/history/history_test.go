package history

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
)

func seeded(t *testing.T) *rand.Rand {
	seed := testenv.Seed()
	t.Log("seed", seed)
	return rand.New(rand.NewPCG(seed, 1))
}

func noon() time.Time { return time.Date(2026, 12, 26, 12, 0, 0, 0, time.UTC) }

func TestParseDeadline(t *testing.T) {
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"18:00":                     now.Add(6 * time.Hour),
		" 6:00 utc":                 now.Add(18 * time.Hour),
		"2027-01-01T11:00:00.5Z":    now.Add(time.Second/2 - time.Hour),
		"2027-01-02T14:00:00+02:00": now.Add(24 * time.Hour),
		"10m ago":                   {},
		"8112":                      {},
	} {
		if got, err := ParseDeadline(text, now); !got.Equal(want) || (err != nil) != want.IsZero() {
			t.Errorf("%q: got %v, want %v: %v", text, got, want, err)
		}
	}
}

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 12, 26, 15, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"8112": "8112", " 8,112 ": "8112", "1,000,000": "1000000",
		"14:05": "13:05:00", "9:05": "08:05:00", "14:05:07": "13:05:07", "13:05 UTC": "13:05:00", "2026-12-26 14:05": "13:05:00",
		"2026-12-26t14:05":     "13:05:00",
		"2026-12-26T13:05:07Z": "13:05:07", "2026-12-26T08:05:07.5-05:00": "13:05:07", "2026-12-26 15:05:07 +0200": "13:05:07",
		"10m ago": "13:50:00", "1h30m ago": "12:30:00", "10 Minutes  ago": "13:50:00", "1 hour ago": "13:00:00",
		"": "", "0": "", "-5": "", "81,12": "", "8.112": "", "99999999999999999999": "", "10m": "", "-10m ago": "", "15:01": "",
		"25:00": "", "2026-12-26": "", "2026-02-30 10:00": "",
	} {
		revision, at, err := ParseMoment(text, now)
		got := strings.TrimPrefix(at.UTC().Format(time.DateTime), "2026-12-26 ")
		if e := (*exit.Error)(nil); errors.As(err, &e) && e.Code == exit.Usage {
			got = ""
		} else if at.IsZero() {
			got = fmt.Sprint(revision)
		}
		if got != want {
			t.Errorf("%q is %q, want %q: %v", text, got, want, err)
		}
	}
}

// What is printed can be typed, and any text is one revision, one time in the past, or an error.
func TestParseAnyMoment(t *testing.T) {
	r := seeded(t)
	for range 3000 {
		want := noon().Add(-time.Duration(r.IntN(1e8)) * time.Second).In(time.FixedZone("", (r.IntN(49)-24)*1800))
		text := []byte(formatTime(want))
		if _, at, err := ParseMoment(string(text), noon()); err != nil || !at.Equal(want) {
			t.Fatalf("%s is read as %s: %v", text, at, err)
		}
		text[r.IntN(len(text))] = "0123456789 ,:-+TZago\xff"[r.IntN(21)]
		from := r.IntN(len(text))
		text = text[from : from+r.IntN(len(text)-from+1)]
		if revision, at, err := ParseMoment(string(text), noon()); err == nil && ((revision > 0) != at.IsZero() || at.After(noon())) {
			t.Fatalf("%q is revision %d and %s", text, revision, at)
		}
	}
}

// script is a history that tests write, one revision for each call.
type script struct {
	changes  []salvage.Change
	revision int64
	user     string
}

func (s *script) put(key, value string) {
	s.revision++
	s.changes = append(s.changes, salvage.Change{Revision: s.revision, Key: []byte(key), Value: []byte(value), Version: 1, User: s.user})
}

func (s *script) delete(keys ...string) {
	s.revision++
	for _, key := range keys {
		s.changes = append(s.changes, salvage.Change{Revision: s.revision, Key: []byte(key), Deleted: true, User: s.user})
	}
}

func (s *script) renew(at time.Time) {
	s.put("/registry/leases/kube-system/a", fmt.Sprintf(`{"spec": {"renewTime": %q}}`, at.Format(time.RFC3339Nano)))
}

func (s *script) History(_ context.Context, do func(salvage.Change) error) (*salvage.Coverage, error) {
	for _, c := range s.changes {
		if err := do(c); err != nil {
			return nil, err
		}
	}
	return &salvage.Coverage{Last: s.revision}, nil
}

func (s *script) clock(t *testing.T) Clock {
	timeline, err := Read(t.Context(), s, nil, func(Event) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return timeline.Clock
}

// The revision of a time is never a later one, although one machine's clock is wrong by an hour.
func TestRevisionOfTime(t *testing.T) {
	r, s := seeded(t), &script{}
	written := func(revision int64) time.Time { return noon().Add(time.Duration(revision) * 300 * time.Millisecond) }
	for s.revision < 2000 {
		s.renew(written(s.revision + 1))
		s.renew(written(s.revision + 1))
		switch r.IntN(4) {
		case 0:
			s.renew(written(s.revision + 1).Add(time.Duration(2*r.IntN(2)-1) * time.Hour))
		case 1:
			key, value := fmt.Sprint("/registry/secrets/a/", s.revision), fmt.Sprintf(`{"metadata": {"deletionTimestamp": %q}}`,
				written(s.revision+1).Format(time.RFC3339))
			s.put(key, value)
			s.put("other", "")
			s.put(key, value)
		}
	}
	clock := s.clock(t)
	for range 500 {
		at := written(20).Add(time.Duration(r.Int64N(int64(9 * time.Minute))))
		revision, how, err := clock.Revision(at)
		if err != nil || written(revision).After(at) || at.Sub(written(revision)) > 3*time.Second || !strings.Contains(how, "Kubernetes") {
			t.Fatalf("%s has revision %d of %s: %s %v", at, revision, written(revision), how, err)
		}
	}
	for _, c := range []struct {
		clock Clock
		at    time.Time
	}{{clock, noon().Add(-2 * time.Hour)}, {clock, noon().Add(2 * time.Hour)}, {(&script{}).clock(t), noon()}} {
		_, _, err := c.clock.Revision(c.at)
		if e := (*exit.Error)(nil); !errors.As(err, &e) || !strings.Contains(e.Hint.String(), "etcdrill history") {
			t.Errorf("%s: %v", c.at, err)
		}
	}
}

func TestBursts(t *testing.T) {
	s := &script{}
	for i := range 5 { // a queue has none
		s.put(fmt.Sprint("jobs/", i), "")
		s.delete(fmt.Sprint("jobs/", i))
	}
	s.delete("shop/obsolete")
	s.user = "alice"
	s.delete("shop/a/1", "shop/a/2", "shop/b") // 12
	s.user = ""
	s.delete("bank/rates/1")
	s.put("bank/other", "")
	s.delete("bank/rates/2") // 15
	s.delete("bank/rates/3")
	s.delete("/registry/configmaps/web/obsolete")
	s.renew(noon())
	s.put("/registry/namespaces/web", `{"metadata": {"deletionTimestamp": "2026-12-26T12:00:01Z"}}`) // 19
	s.delete("/registry/secrets/web/a")
	s.delete("/registry/events/web/a")
	s.revision += 10 * BurstGap
	s.delete("/registry/namespaces/web")
	r, err := (&Query{Deleted: true, Max: 2}).answer(t.Context(), s, nil)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, b := range r.Bursts {
		revisions := Range{From: b.From, To: b.To}
		got = append(got, fmt.Sprintf("%s: %d %s%s %v %t", revisions, b.Keys, b.Prefix, b.Namespace, b.Users, b.Time.IsZero()))
	}
	if want := []string{"revision 12: 3 shop/ [alice] true", "revisions 15 to 16: 2 bank/rates/ [] true",
		"revisions 19 to 1,022: 2 web [] false"}; !reflect.DeepEqual(got, want) {
		t.Errorf("bursts %q, want %q", got, want)
	}
	if len(r.Changes) != 2 || r.Changes[0].Object != "secrets/web/a" || r.Changes[1].Revision != 1022 || r.Matches != 16 || r.Hidden != 1 {
		t.Errorf("%d matches, %d hidden, the last are %+v", r.Matches, r.Hidden, r.Changes)
	}
	if r, err = (&Query{Namespace: "web", Since: "18", Until: "20"}).answer(t.Context(), s, nil); err != nil || r.Matches != 2 ||
		r.Changes[0].What != "terminating" {
		t.Errorf("%+v, %v", r, err)
	}
}
