package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"html"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// writeThroughGateway is a client that shares no code with etcdrill. It puts the time into a key on every member, until stop
// is called. That returns when its writes were acknowledged.
func (s *teamSite) writeThroughGateway(t *testing.T) (stop func() []time.Time) {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(s.machines, "ca.pem"), filepath.Join(s.machines, "key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(pair.Leaf)
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{TLSClientConfig: config}}

	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	acked := make([][]time.Time, 3)
	for i := range acked {
		url := "https://" + strings.TrimSpace(s.exec(t, s.script, "address", strconv.Itoa(i+1))) + ":2379/v3/kv/put"
		writers.Go(func() {
			for lab.Sleep(ctx, 100*time.Millisecond) == nil {
				body, _ := json.Marshal(map[string][]byte{"key": []byte("clock/" + time.Now().UTC().Format(time.RFC3339Nano))})
				answer, err := client.Post(url, "application/json", bytes.NewReader(body))
				if err != nil {
					continue
				}
				_, _ = io.Copy(io.Discard, answer.Body)
				if answer.Body.Close() == nil && answer.StatusCode == http.StatusOK {
					acked[i] = append(acked[i], time.Now())
				}
			}
		})
	}
	return func() []time.Time {
		cancel()
		writers.Wait()
		return slices.SortedFunc(slices.Values(slices.Concat(acked...)), time.Time.Compare)
	}
}

// findTimes returns the times in the lines that have some words, the earliest first.
func findTimes(t *testing.T, log, words string) (times []time.Time) {
	t.Helper()
	stamp := regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`)
	for line := range strings.Lines(log) {
		at, err := time.Parse(time.RFC3339Nano, stamp.FindString(line))
		if err == nil && strings.Contains(line, words) {
			times = append(times, at)
		}
	}
	if len(times) == 0 {
		t.Fatalf("no time beside %q in:\n%s", words, log)
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// silences are the long gaps in a series of times.
type silences struct {
	from, to       time.Time
	longest, total time.Duration
}

func findSilences(times []time.Time) (s silences) {
	for i := 1; i < len(times); i++ {
		if gap := times[i].Sub(times[i-1]); gap > time.Second {
			s.from = cmp.Or(s.from, times[i-1])
			s.to = times[i]
			s.longest = max(s.longest, gap)
			s.total += gap
		}
	}
	return s
}

// The runbook restores, and then restarts the cluster, so there are two outages. How long anything takes doesn't matter:
// the page only has to agree with the other witnesses.
//
//test:needs gameday
func TestGameDayOnHostsReportsTheTimesThatOthersSaw(t *testing.T) {
	leaveToAll(t, "TestGameDayReportCanBeForwarded")
	const runbook = `date -u '+began %FT%T.%NZ'; sleep 5; "$0" restore; "$0" all 'systemctl start kv-store'; sleep 4; ` +
		`"$0" all 'systemctl kill -s KILL kv-store; systemctl stop kv-store; sleep 5; systemctl start kv-store'; date -u '+ended %FT%T.%NZ'`
	s := newTeamSite(t, "")
	stopClient := s.writeThroughGateway(t)
	cmd := s.begin(t, "quorum-loss", "--rto", "10m", "--", "sh", "-c", runbook, s.script)
	s.exec(t, s.script, "save")
	_, output := s.playGameDay(t, cmd, "")

	client := findSilences(stopClient())
	kept := findSilences(findTimes(t, s.exec(t, s.script, "ctl", "1", "get --prefix clock/ --keys-only"), "clock/"))
	log := ""
	for _, machine := range []string{"1", "2", "3"} {
		log += s.exec(t, s.script, "on", machine, "journalctl -u kv-store -o cat")
	}
	struck := findTimes(t, log, "received signal; shutting down")[0]
	healthy := slices.MaxFunc(findTimes(t, log, "ready to serve client requests"), time.Time.Compare)
	began := findTimes(t, output, "began ")[0]
	ended := findTimes(t, output, "ended ")[0]

	page := testenv.ReadFile(t, filepath.Join(s.dir, "etcdrill-runs/latest/report.html"))
	screen := regexp.MustCompile(`(?s)<main>.*?</section>`).FindString(string(page))
	screen = html.UnescapeString(regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(screen, " "))

	const tolerance = 2 * time.Second // the client may wait a second at each end of a gap
	when, err := time.Parse("When 2 Jan 2006, 15:04:05 UTC", regexp.MustCompile(`When .*? UTC`).FindString(screen))
	if err != nil || when.Sub(struck).Abs() > tolerance {
		t.Errorf("the page dates the disaster %s, and etcd %s: %v", when, struck, err)
	}
	for phrase, want := range map[string]time.Duration{
		"Time to recover TIME":         healthy.Sub(struck),
		"TIME of etcdrill's own":       began.Sub(struck),
		"TIME for the repair":          ended.Sub(began),
		"TIME more until":              healthy.Sub(ended),
		"the last TIME":                client.from.Sub(kept.from),
		"TIME in total":                client.total,
		"gaps was TIME":                client.longest,
		"TIME writes stopped":          client.from.Sub(struck),
		"TIME the runbook began":       began.Sub(struck),
		"TIME writes were back":        client.to.Sub(struck),
		"TIME the runbook ended":       ended.Sub(struck),
		"TIME the cluster was healthy": healthy.Sub(struck),
	} {
		found := regexp.MustCompile(strings.Replace(phrase, "TIME", `(\d[\d.mµ]*s)`, 1)).FindStringSubmatch(screen)
		if found == nil {
			t.Fatalf("no %q in:\n%s", phrase, screen)
		}
		got, err := time.ParseDuration(found[1])
		t.Logf("%s; the others saw %s", found[0], want.Round(time.Millisecond))
		if err != nil || (got-want).Abs() > tolerance {
			t.Errorf("the page says %q, want %s", found[0], want)
		}
	}
}
