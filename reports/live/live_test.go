package live_test

import (
	"bufio"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/live"
)

// served is a page on a free port of this machine.
type served struct {
	*live.Server
	page  *reports.Live
	base  string // its address
	token string
	acted [][]string
}

func serve(t *testing.T) *served {
	t.Helper()
	page, err := reports.NewLive("Lab x")
	if err != nil {
		t.Fatal(err)
	}
	s := &served{page: page}
	s.Server, err = live.Start(page, live.Options{Listen: "127.0.0.1:0", TokenDir: t.TempDir(), Act: func(words []string) string {
		s.acted = append(s.acted, words)
		return "pass: <b>done</b>"
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	u, err := url.Parse(s.URL())
	if err != nil {
		t.Fatal(err)
	}
	s.base, s.token = "http://"+u.Host, u.Fragment
	return s
}

// ask sends a request. Headers are name and value in turn; Host is one of them.
func (s *served) ask(t *testing.T, method, path, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	return testenv.Ask(t, method, s.base+path, body, headers...)
}

// enter exchanges the token for a cookie.
func (s *served) enter(t *testing.T) (cookie string) {
	t.Helper()
	answer, text := s.ask(t, "POST", "/enter", "", "Authorization", "Bearer "+s.token)
	c := answer.Cookies()
	if answer.StatusCode != http.StatusOK || len(c) != 1 {
		t.Fatalf("the token was refused: %s %s", answer.Status, text)
	}
	if !c[0].HttpOnly || c[0].SameSite != http.SameSiteStrictMode || c[0].Value == s.token {
		t.Errorf("the cookie %+v can be read or sent by other pages, or allows more than to see the page", c[0])
	}
	return c[0].Name + "=" + c[0].Value
}

func TestOnlyOwnPagesAreAnswered(t *testing.T) {
	s := serve(t)
	cookie, bearer := s.enter(t), "Bearer "+s.token
	port := s.base[strings.LastIndex(s.base, ":"):]
	act := `{"words": ["check", "writes"]}`
	for name, c := range map[string]struct {
		method, path string
		headers      []string
		want         int
	}{
		"the page":                        {"GET", "/", []string{"Cookie", cookie}, 200},
		"the page by name":                {"GET", "/", []string{"Cookie", cookie, "Host", "localhost" + port}, 200},
		"through another port":            {"GET", "/", []string{"Cookie", cookie, "Host", "localhost:1"}, 200},
		"another name":                    {"GET", "/", []string{"Cookie", cookie, "Host", "example.com" + port}, 421},
		"another name, with the token":    {"POST", "/act", []string{"Authorization", bearer, "Host", "example.com" + port}, 421},
		"without a cookie":                {"GET", "/", nil, 303},
		"another cookie":                  {"GET", "/save", []string{"Cookie", cookie + "x"}, 401},
		"a stream without a cookie":       {"GET", "/stream", nil, 401},
		"a stream for another origin":     {"GET", "/stream", []string{"Cookie", cookie, "Origin", "http://example.com"}, 403},
		"a stream for another site":       {"GET", "/stream", []string{"Cookie", cookie, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "cors"}, 403},
		"a stream for another local page": {"GET", "/stream", []string{"Cookie", cookie, "Sec-Fetch-Site", "same-site", "Sec-Fetch-Mode", "cors"}, 403},
		"an act":                          {"POST", "/act", []string{"Authorization", bearer, "Origin", s.base}, 200},
		"an act with the cookie only":     {"POST", "/act", []string{"Cookie", cookie, "Origin", s.base}, 403},
		"an act of an earlier start":      {"POST", "/act", []string{"Authorization", "Bearer " + strings.Repeat("A", len(s.token))}, 403},
		"an act of another origin":        {"POST", "/act", []string{"Authorization", bearer, "Origin", "http://localhost:1"}, 403},
		"an act by GET":                   {"GET", "/act", []string{"Authorization", bearer}, 404},
		"a file of this machine":          {"GET", "/..%2f..%2fetc%2fpasswd", []string{"Authorization", bearer}, 404},
	} {
		before := len(s.acted)
		answer, text := s.ask(t, c.method, c.path, act, c.headers...)
		if answer.StatusCode != c.want {
			t.Errorf("%s: %s %s, want %d", name, answer.Status, text, c.want)
		}
		if done := len(s.acted) > before; done != (name == "an act") {
			t.Errorf("%s: acted: %v", name, done)
		}
		if c.want == 200 {
			policy := answer.Header.Get("Content-Security-Policy")
			if !strings.Contains(policy, "default-src 'none'") || !strings.Contains(policy, "frame-ancestors 'self'") || strings.Contains(policy, "script-src 'unsafe") {
				t.Errorf("%s: the policy is %q", name, policy)
			}
		}
	}
}

// Those who have the other address see the page, and change nothing.
func TestWatchers(t *testing.T) {
	s := serve(t)
	u, err := url.Parse(s.WatchURL())
	if err != nil {
		t.Fatal(err)
	}
	bearer := "Bearer " + u.Fragment
	answer, text := s.ask(t, "POST", u.Path, "", "Authorization", bearer)
	if answer.StatusCode != http.StatusOK || len(answer.Cookies()) != 1 {
		t.Fatalf("the token was refused: %s %s", answer.Status, text)
	}
	cookie := answer.Cookies()[0].Name + "=" + answer.Cookies()[0].Value
	for name, c := range map[string]struct {
		method, path string
		want         int
	}{
		"the page":             {"GET", "/watch/", 200},
		"the page to keep":     {"GET", "/watch/save", 200},
		"that of the owner":    {"GET", "/save", 401},
		"an act":               {"POST", "/watch/act", 403},
		"an act of the owner":  {"POST", "/act", 403},
		"an answer":            {"POST", "/watch/answer", 403},
		"the way of the owner": {"POST", "/enter", 403},
	} {
		for _, header := range [][]string{{"Cookie", cookie}, {"Authorization", bearer}} {
			if answer, text := s.ask(t, c.method, c.path, `{"words": ["check", "writes"]}`, header...); answer.StatusCode != c.want {
				t.Errorf("%s, by %s: %s %s, want %d", name, header[0], answer.Status, text, c.want)
			}
		}
	}
	if len(s.acted) > 0 {
		t.Errorf("a watcher has done %v", s.acted)
	}
	if answer, text := s.ask(t, "POST", "/watch/act", `{"words": ["check", "writes"]}`, "Authorization", "Bearer "+s.token); answer.StatusCode != http.StatusForbidden {
		t.Errorf("the page to watch acts for the owner: %s %s", answer.Status, text)
	}
}

// Without an address only this machine can reach the page.
func TestListensOnLoopback(t *testing.T) {
	for _, address := range []string{"", "0", "127.0.0.1"} {
		page, err := reports.NewLive("x")
		if err != nil {
			t.Fatal(err)
		}
		s, err := live.Start(page, live.Options{Listen: address, TokenDir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if u, err := url.Parse(s.URL()); err != nil || u.Hostname() != "127.0.0.1" || !s.IsLocal() {
			t.Errorf("listens on %q: %s, %v", address, s.URL(), err)
		}
	}
}

func TestTakenPortMeansTheNextOne(t *testing.T) {
	taken := testenv.Listen(t)
	page, err := reports.NewLive("x")
	if err != nil {
		t.Fatal(err)
	}
	s, err := live.Start(page, live.Options{Listen: taken.Addr().String(), TokenDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	u, err := url.Parse(s.URL())
	if err != nil {
		t.Fatal(err)
	}
	if port, _ := strconv.Atoi(u.Port()); port <= taken.Addr().(*net.TCPAddr).Port {
		t.Errorf("port %d, although %s is taken", port, taken.Addr())
	}
}

func TestTokenFile(t *testing.T) {
	s, other := serve(t), serve(t)
	info, err := os.Stat(s.TokenFile())
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(s.TokenFile())
	if err != nil || info.Mode().Perm() != 0o600 || strings.TrimSpace(string(text)) != s.token {
		t.Errorf("mode %v, %q, %v", info.Mode(), text, err)
	}
	if s.token == other.token {
		t.Error("two starts have one token")
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(s.TokenFile()); !os.IsNotExist(err) {
		t.Errorf("the file stays: %v", err)
	}
}

// What happens is in the stream, and text of users is text.
func TestStream(t *testing.T) {
	s := serve(t)
	r, err := http.NewRequest("GET", s.base+"/stream", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Cookie", s.enter(t))
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	messages := bufio.NewReader(answer.Body)
	seen := map[string]string{}
	until := func(name, want string) {
		t.Helper()
		for !strings.Contains(seen[name], want) {
			line, err := messages.ReadString('\n')
			if err != nil {
				t.Fatalf("%s did not have %q in time, but %q: %v", name, want, seen[name], err)
			}
			var pieces [][]json.RawMessage
			if data, ok := strings.CutPrefix(line, "data: "); ok {
				if err := json.Unmarshal([]byte(data), &pieces); err != nil {
					t.Fatalf("%s: %v", line, err)
				}
			}
			for _, p := range pieces {
				var name, html string
				json.Unmarshal(p[0], &name)
				if json.Unmarshal(p[1], &html) != nil {
					html = string(p[1])
				}
				seen[name] = html
			}
		}
	}
	until("head", "Lab x")
	s.page.Tell(lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: &lab.Drill{Name: "x", Title: "<script>alert(1)</script>"}}})
	until("head", "&lt;script&gt;alert(1)")
	s.page.Tell(lab.Event{T: 1, Kind: lab.EventStatus, Host: "m1", Status: &lab.Status{Name: "m1", Up: true, Role: "leader", Term: 7, Revision: 1234}})
	until("members", "term </u>7")
	until("revisions", "rev 1,234")
	s.page.Tell(lab.Event{T: 2, Kind: lab.EventStep, Step: "1", StepKind: "break", Name: `"><img src=x>`})
	until("steps", "&lt;img src=x&gt;")
	if strings.Contains(seen["steps"]+seen["pins"]+seen["head"], "<img") {
		t.Error("text of a drill is markup")
	}
	if strings.Contains(strings.ToLower(seen["head"]), "pass") {
		t.Errorf("a run that has not ended has a verdict: %s", seen["head"])
	}

	// Afterwards the page is the report.
	dir := t.TempDir()
	for name, text := range map[string]string{reports.FileHTML: "the report", reports.FileJSON: "{}", "secret": "secret"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.ShowReport(dir)
	until("ended", "true")
	for path, want := range map[string]string{"/": "the report", "/save": "the report", "/" + reports.FileJSON: "{}", "/secret": "404 page not found\n"} {
		if _, text := s.ask(t, "GET", path, "", "Cookie", r.Header.Get("Cookie")); text != want {
			t.Errorf("%s: %q, want %q", path, text, want)
		}
	}
}

func TestAsk(t *testing.T) {
	s := serve(t)
	q := lab.Question{Text: "How long?", Choices: []string{"not at all", "1 second"}}
	answer := func(id, text string) int {
		t.Helper()
		r, _ := s.ask(t, "POST", "/answer", `{"id": "`+id+`", "text": "`+text+`"}`, "Authorization", "Bearer "+s.token)
		return r.StatusCode
	}
	if code := answer("1", "1 second"); code != http.StatusConflict {
		t.Errorf("an answer without a question: %d", code)
	}
	type result struct {
		text string
		err  error
	}
	got := make(chan result)
	ask := func(ctx context.Context) {
		text, err := s.Ask(ctx, q)
		got <- result{text, err}
	}
	go ask(t.Context())
	for { // until it is asked
		if code := answer("1", "2 seconds"); code == http.StatusBadRequest {
			break
		}
	}
	if _, page := s.ask(t, "GET", "/", "", "Authorization", "Bearer "+s.token); !strings.Contains(page, "How long?") || !strings.Contains(page, "not at all") {
		t.Error("the page does not ask")
	}
	if code := answer("1", "1 second"); code != http.StatusOK {
		t.Errorf("an answer: %d", code)
	}
	if r := <-got; r.text != "1 second" || r.err != nil {
		t.Errorf("answered %+v", r)
	}
	if code := answer("1", "not at all"); code != http.StatusConflict {
		t.Errorf("a second answer: %d", code)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // answered on the terminal
	go ask(ctx)
	if r := <-got; r.err == nil {
		t.Errorf("without an answer: %+v", r)
	}
}
