package main

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/teach/class"
)

// A teacher and three students go through a lesson on a real cluster. The class ends with Ctrl-C, and
// leaves nothing behind.
//
//test:needs labs
func TestClass(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	b := here(t)
	cmd := b.command("class", "--listen", "127.0.0.1:0", "-o", "json")
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var served struct {
		URL      string
		Students string `json:"students_url"`
	}
	if err := json.NewDecoder(out).Decode(&served); err != nil {
		t.Fatalf("%v: %s", err, cmd.Wait())
	}
	teacher, err := url.Parse(served.URL)
	if err != nil {
		t.Fatal(err)
	}
	teach := func(button string, what map[string]any) {
		t.Helper()
		body, _ := json.Marshal(what)
		answer, _ := testenv.Ask(t, "POST", "http://"+teacher.Host+"/teacher/"+button, string(body), "Authorization", "Bearer "+teacher.Fragment)
		if answer.StatusCode != http.StatusNoContent {
			t.Fatalf("%s: %s", button, answer.Status)
		}
	}
	address, code, err := class.ParseAddress(served.Students)
	if err != nil {
		t.Fatal(err)
	}
	var students []*class.Client
	for _, name := range []string{"Ana", "Bo", "Cem"} {
		s, err := class.Join(t.Context(), address, code, name)
		if err != nil {
			t.Fatal(err)
		}
		students = append(students, s)
	}
	teach("start", map[string]any{"lesson": "lesson-01"})
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var end class.State
	revealed := 0
	students[0].Follow(ctx, func(s class.State) {
		if s.Reveal > revealed {
			revealed = s.Reveal
			teach("next", map[string]any{"id": s.Reveal})
		}
		if s.Vote != 0 {
			for i, student := range students {
				if err := student.Vote(ctx, s.Vote, s.Question.Choices[min(i, 1)]); err != nil {
					t.Error(err)
				}
			}
			teach("show", map[string]any{"id": s.Vote})
			teach("continue", map[string]any{"id": s.Vote})
		}
		if end = s; s.Over {
			stop()
		}
	})
	if len(end.Results) != 3 {
		t.Fatalf("the lesson ended with %+v", end)
	}
	for _, r := range end.Results {
		if !r.Final || len(r.Votes) != 3 || r.Because == "" || !r.Revealed.IsProven() {
			t.Errorf("the result %+v is not whole", r)
		}
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	cmd.Wait()
	if !strings.Contains(said.String(), "pass    lesson-01") || strings.Contains(said.String(), "Ana") {
		t.Errorf("the class said %s", said.String())
	}
	if left := labelled(t, b.dir); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}
