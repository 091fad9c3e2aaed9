package class_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/teach/class"
	"github.com/etcdrill/etcdrill/reports"
)

// room is a class on a free port of this machine.
type room struct {
	*class.Class
	base  string
	token string
}

func open(t *testing.T, o class.Options) *room {
	t.Helper()
	o.Listen, o.TokenDir = "127.0.0.1:0", t.TempDir()
	if o.Lessons == nil {
		o.Lessons = []class.Lesson{{Name: "one", Title: "The first"}, {Name: "two", Title: "The second", Skipped: "no network"}}
	}
	c, err := class.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	u, err := url.Parse(c.URL())
	if err != nil {
		t.Fatal(err)
	}
	return &room{c, "http://" + u.Host, u.Fragment}
}

// ask sends a request. Headers are name and value in turn; Host is one of them.
func (r *room) ask(t *testing.T, method, path, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	return testenv.Ask(t, method, r.base+path, body, headers...)
}

// teach does what a button on the teacher's page does.
func (r *room) teach(t *testing.T, path, body string) {
	t.Helper()
	if answer, text := r.ask(t, "POST", "/teacher/"+path, body, "Authorization", "Bearer "+r.token); answer.StatusCode != http.StatusNoContent {
		t.Fatalf("%s %s: %s %s", path, body, answer.Status, text)
	}
}

// join joins as a browser does, and returns its cookie.
func (r *room) join(t *testing.T, name string, headers ...string) (cookie string) {
	t.Helper()
	body, _ := json.Marshal(map[string]string{"code": r.Code(), "name": name})
	answer, text := r.ask(t, "POST", "/join", string(body), append(headers, "Origin", r.base)...)
	c := answer.Cookies()
	if answer.StatusCode != http.StatusNoContent || len(c) != 1 {
		t.Fatalf("%s can't join: %s %s", name, answer.Status, text)
	}
	if !c[0].HttpOnly || c[0].SameSite != http.SameSiteStrictMode {
		t.Errorf("scripts or other pages get the cookie %+v", c[0])
	}
	return c[0].Name + "=" + c[0].Value
}

func (r *room) page(t *testing.T) string {
	t.Helper()
	_, page := r.ask(t, "GET", "/teacher/", "", "Authorization", "Bearer "+r.token)
	return page
}

// state waits until the class is as a student wants it.
func state(t *testing.T, student *class.Client, is func(class.State) bool) class.State {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var last class.State
	found := false
	err := student.Follow(ctx, func(s class.State) {
		if last = s; is(s) {
			found = true
			cancel()
		}
	})
	if !found {
		t.Fatalf("the class stays at %+v: %v", last, err)
	}
	return last
}

// Students reach nothing of the teacher, and no other pages reach the class.
func TestGuard(t *testing.T) {
	r := open(t, class.Options{Run: func(ctx context.Context, _ string, _ *class.Stage) error { <-ctx.Done(); return nil }})
	cookie, bearer := r.join(t, "Ana"), "Bearer "+r.token
	port := r.base[strings.LastIndex(r.base, ":"):]
	r.teach(t, "start", `{"lesson": "one"}`)
	for name, c := range map[string]struct {
		method, path string
		headers      []string
		want         int
	}{
		"a student's page":                       {"GET", "/", []string{"Cookie", cookie}, 200},
		"the page to join":                       {"GET", "/", nil, 200},
		"the lesson":                             {"GET", "/run/1/", []string{"Cookie", cookie}, 200},
		"the lesson for others":                  {"GET", "/run/1/", nil, 401},
		"another lesson":                         {"GET", "/run/2/", []string{"Cookie", cookie}, 404},
		"an act in the lesson":                   {"POST", "/run/1/act", []string{"Cookie", cookie, "Origin", r.base}, 405},
		"a lab of another student":               {"GET", "/lab/1/", []string{"Cookie", cookie}, 404},
		"a lab by the teacher's way":             {"GET", "/teacher/lab/1/", []string{"Cookie", cookie}, 403},
		"the teacher's page":                     {"GET", "/teacher/", []string{"Cookie", cookie}, 303},
		"the teacher's stream":                   {"GET", "/teacher/stream", []string{"Cookie", cookie}, 403},
		"the teacher's buttons":                  {"POST", "/teacher/stop", []string{"Cookie", cookie, "Origin", r.base}, 403},
		"the teacher's buttons with a key":       {"POST", "/teacher/stop", []string{"Authorization", "Bearer " + cookie[strings.Index(cookie, "=")+1:]}, 403},
		"a stream without a cookie":              {"GET", "/stream", nil, 401},
		"a stream for another origin":            {"GET", "/stream", []string{"Cookie", cookie, "Origin", "http://example.com"}, 403},
		"stuck":                                  {"POST", "/stuck", []string{"Cookie", cookie, "Origin", r.base}, 204},
		"stuck for another origin":               {"POST", "/stuck", []string{"Cookie", cookie, "Origin", "http://example.com"}, 403},
		"stuck without an origin":                {"POST", "/stuck", []string{"Cookie", cookie}, 403},
		"another name of this machine":           {"GET", "/", []string{"Cookie", cookie, "Host", "example.com" + port}, 421},
		"the teacher under another name":         {"POST", "/teacher/stop", []string{"Authorization", bearer, "Host", "example.com" + port}, 421},
		"the teacher's buttons of other origins": {"POST", "/teacher/stop", []string{"Authorization", bearer, "Origin", "http://example.com"}, 403},
		"a file of this machine":                 {"GET", "/run/1/..%2f..%2fetc%2fpasswd", []string{"Cookie", cookie}, 404},
	} {
		if answer, text := r.ask(t, c.method, c.path, "{}", c.headers...); answer.StatusCode != c.want {
			t.Errorf("%s: %s %s, want %d", name, answer.Status, text, c.want)
		}
	}
}

// Those who guess the code wait longer and longer, also with the right one.
func TestWrongCodes(t *testing.T) {
	r := open(t, class.Options{})
	try := func(code string) string {
		_, text := r.ask(t, "POST", "/join", `{"code": "`+code+`", "name": "Eve"}`, "Origin", r.base)
		return text
	}
	for range 5 {
		if text := try("1"); !strings.Contains(text, "Wrong class code") {
			t.Errorf("a wrong code: %q", text)
		}
	}
	if text := try(r.Code()); !strings.Contains(text, "Too many wrong codes") {
		t.Errorf("the sixth code at once: %q", text)
	}
	if r = open(t, class.Options{}); try(r.Code()[:3]+" "+r.Code()[3:]) != "" {
		t.Error("the code is refused as it stands on the screen")
	}
}

func TestNames(t *testing.T) {
	r := open(t, class.Options{})
	ana := r.join(t, "Ana")
	r.join(t, " ana ")
	r.join(t, `<img src=x onerror=alert(1)>`)
	r.join(t, "\u202eevil\x00 "+strings.Repeat("long", 50))
	r.join(t, "Ana", "Cookie", ana) // again, with the same browser
	page := r.page(t)
	for _, want := range []string{"<b>Ana</b>", "<b>ana (2)</b>", "&lt;img src=x", "<b>evil longlong", "4 students"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(page, "<img") || strings.Contains(page, "\u202e") {
		t.Error("a name changes the page")
	}
	if answer, _ := r.ask(t, "POST", "/join", `{"code": "`+r.Code()+`", "name": " \t"}`, "Origin", r.base); answer.StatusCode != http.StatusConflict {
		t.Errorf("without a name: %s", answer.Status)
	}
}

// A lesson asks, the students vote, and it gets what most have chosen. The judges' value stands beside it.
func TestVotes(t *testing.T) {
	answers := make(chan string, 2)
	measured := make(chan bool)
	r := open(t, class.Options{Run: func(ctx context.Context, _ string, on *class.Stage) error {
		for _, q := range []lab.Question{{Text: "How long?", Choices: []string{"not at all", "1 second", "forever"}, Because: "an election takes that long"}, {Text: "Why?"}} {
			text, err := on.Ask(ctx, q)
			if err != nil {
				return err
			}
			answers <- text
		}
		<-measured
		dir := t.TempDir()
		if err := reports.Write(dir, &lab.Report{Title: "x", Verdict: lab.Pass, Predictions: []lab.Prediction{{Measured: "1.3s", Because: "an election takes that long"}, {}}}); err != nil {
			return err
		}
		on.ShowReport(dir)
		return nil
	}})
	var students []*class.Client
	for _, name := range []string{"Ana", "Bo", "Cem"} {
		s, err := class.Join(t.Context(), r.base, r.Code(), name)
		if err != nil {
			t.Fatal(err)
		}
		students = append(students, s)
	}
	r.teach(t, "start", `{"lesson": "one"}`)
	asked := state(t, students[0], func(s class.State) bool { return s.Vote != 0 })
	if asked.Question.Text != "How long?" || len(asked.Question.Choices) != 3 {
		t.Errorf("asked %+v", asked.Question)
	}
	for i, text := range []string{"1 second", "not at all", "not at all"} {
		if err := students[i].Vote(t.Context(), 1, text); err != nil {
			t.Error(err)
		}
	}
	if err := students[1].Vote(t.Context(), 1, "1 second"); err != nil { // a new answer replaces the old one
		t.Error(err)
	}
	if err := students[2].Vote(t.Context(), 1, "2 seconds"); err == nil {
		t.Error("an answer that is none of the choices counts")
	}
	if page := r.page(t); !strings.Contains(page, "3 of 3") || strings.Contains(page, `width:66%`) {
		t.Error("the page does not say how many have voted, or shows the votes before it is asked to")
	}
	r.teach(t, "show", `{"id": 1}`)
	if page := r.page(t); !strings.Contains(page, `width:66%`) || !strings.Contains(page, `width:33%`) {
		t.Error("the votes are not shown")
	}
	if err := students[2].Vote(t.Context(), 1, "1 second"); err == nil {
		t.Error("a vote counts after the votes are shown")
	}
	r.teach(t, "continue", `{"id": 1}`)
	if got := <-answers; got != "1 second" {
		t.Errorf("the lesson got %q", got)
	}
	state(t, students[0], func(s class.State) bool { return s.Vote == 2 })
	if answer, _ := r.ask(t, "POST", "/teacher/continue", `{"id": 1}`, "Authorization", "Bearer "+r.token); answer.StatusCode != http.StatusConflict {
		t.Error("a second click continues with the next question")
	}
	for i, text := range []string{"heartbeats", "an election", "An  election"} {
		if err := students[i].Vote(t.Context(), 2, text); err != nil {
			t.Error(err)
		}
	}
	r.teach(t, "continue", `{"id": 2}`)
	if got := <-answers; !strings.EqualFold(got, "an election") {
		t.Errorf("the lesson got %q", got)
	}
	close(measured)
	end := state(t, students[0], func(s class.State) bool { return s.Over })
	if first := end.Results[0]; first.Measured != "1.3s" || first.Because == "" || first.Votes["1 second"] != 2 || first.Votes["not at all"] != 1 {
		t.Errorf("the results are %+v", end.Results)
	}
}

// Each student gets a lab while there is room, and the others a place in the queue. Those who are stuck come
// first on the board, the longest wait before the others.
func TestExercise(t *testing.T) {
	begun := make(chan string, 9)
	solve := make(chan bool)
	r := open(t, class.Options{Labs: 1,
		Run: func(ctx context.Context, lesson string, on *class.Stage) error {
			got, err := on.HandOver(ctx, class.Exercise{Lesson: lesson, Step: 3, Text: "Repair it"})
			if want := (lab.Turnout{Began: 2, Solved: 1}); got != want {
				t.Errorf("the turnout is %+v, want %+v", got, want)
			}
			return err
		},
		Work: func(ctx context.Context, x class.Exercise, on *class.Bench) error {
			begun <- x.Lesson
			select {
			case <-solve:
				on.Report(class.Progress{Check: "2 of 2 goals", Hints: 1, Solved: true})
			case <-ctx.Done():
			}
			return nil
		}})
	cookies := []string{r.join(t, "Ana"), r.join(t, "Bo"), r.join(t, "Cem")}
	r.teach(t, "start", `{"lesson": "one"}`)
	act := func(n int, path, body string) {
		t.Helper()
		for { // until the lesson has come to the exercise
			answer, text := r.ask(t, "POST", path, body, "Cookie", cookies[n], "Origin", r.base)
			if answer.StatusCode == http.StatusNoContent {
				return
			}
			if !strings.Contains(text, "no exercise right now") {
				t.Fatalf("%s: %s %s", path, answer.Status, text)
			}
		}
	}
	act(0, "/begin", "{}")
	<-begun
	act(0, "/begin", "{}") // a second click
	act(1, "/begin", "{}")
	act(2, "/stuck", `{"stuck": true}`)
	if page := r.page(t); !strings.Contains(page, "waiting for a lab, position 1") || !strings.Contains(page, "at work for") {
		t.Errorf("the board does not say who works and who waits: %s", page[strings.Index(page, "<aside"):])
	}
	act(1, "/stuck", `{"stuck": true}`)
	board := r.page(t)
	board = board[strings.Index(board, "<aside"):]
	if at := []int{strings.Index(board, "<b>Cem"), strings.Index(board, "<b>Bo"), strings.Index(board, "<b>Ana")}; !slices.IsSorted(at) || at[0] < 0 {
		t.Errorf("the longest wait is not the first: %v", at)
	}
	if answer, _ := r.ask(t, "GET", "/lab/1/", "", "Cookie", cookies[0]); answer.StatusCode != http.StatusOK {
		t.Errorf("a student can't see the own lab: %s", answer.Status)
	}
	for _, path := range []string{"/lab/1/", "/lab/1/stream", "/lab/2/"} {
		if answer, _ := r.ask(t, "GET", path, "", "Cookie", cookies[1]); answer.StatusCode != http.StatusNotFound {
			t.Errorf("%s for another student: %s", path, answer.Status)
		}
	}
	act(0, "/stuck", `{"stuck": true}`)
	solve <- true
	<-begun // the next one has the place
	if page := r.page(t); !strings.Contains(page, "solved after") || !strings.Contains(page, "2 of 2 goals") || !strings.Contains(page, "1 of 2") {
		t.Error("the board does not say who has solved it")
	}
	if n := strings.Count(r.page(t), "stuck for"); n != 2 {
		t.Errorf("%d students are stuck, but one of three has solved it", n)
	}
	r.teach(t, "continue", `{"id": -3}`)
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	if files, _ := filepath.Glob(filepath.Join(filepath.Dir(r.TokenFile()), "*")); len(files) > 0 {
		t.Errorf("the class has left %v", files)
	}
	if _, err := os.Stat(r.TokenFile()); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}
