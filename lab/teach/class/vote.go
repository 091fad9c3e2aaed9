package class

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// vote is a question of a lesson, and what students have answered.
type vote struct {
	lab.Question
	id       int
	given    map[*student]string
	shown    bool            // the votes; the vote is over
	answered chan string     // nil once the lesson has its answer
	measured string          // until now
	result   *lab.Prediction // nil until the answer is revealed; then it never changes
}

// Ask lets the students answer a question. The lesson gets what most have chosen when the teacher
// continues; nothing if there was no vote.
func (s *Stage) Ask(ctx context.Context, q lab.Question) (string, error) {
	c := s.class
	answered := make(chan string, 1)
	c.mu.Lock()
	v := &vote{Question: q, id: len(s.votes) + 1, given: map[*student]string{}, answered: answered}
	s.votes = append(s.votes, v)
	c.draw()
	c.mu.Unlock()
	select {
	case text := <-answered:
		return text, nil
	case <-ctx.Done():
		c.mu.Lock()
		defer c.mu.Unlock()
		v.answered = nil
		return "", ctx.Err()
	}
}

// openVote is the question that waits for its answer, nil if there is none.
func (c *Class) openVote() *vote {
	if c.stage == nil || len(c.stage.votes) == 0 {
		return nil
	}
	if v := c.stage.votes[len(c.stage.votes)-1]; v.answered != nil {
		return v
	}
	return nil
}

// maxAnswer is how long an answer in a student's own words may be.
const maxAnswer = 200

// choose takes the answer of a student, who may change it until the votes are shown.
func (c *Class) choose(s *student, id int, text string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.openVote()
	text = cleanLine(text, maxAnswer)
	switch {
	case v == nil || v.id != id || v.shown:
		return refusal("The vote is over.")
	case text == "" || len(v.Choices) > 0 && !slices.ContainsFunc(v.Choices, func(choice string) bool { return cleanLine(choice, maxAnswer) == text }):
		return refusal("That is not one of the answers.")
	}
	v.given[s] = text
	c.draw()
	return nil
}

// show ends a vote. Until then, no answer depends on those of others.
func (c *Class) show(id int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.openVote()
	if v == nil || v.id != id {
		return refusal("This question has already been answered.")
	}
	v.shown = true
	c.draw()
	return nil
}

// advance gives the lesson what most have chosen, or performs the exercise.
func (c *Class) advance(id int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if x := c.openExercise(); x != nil && x.id == id {
		x.end()
		c.draw()
		return nil
	}
	v := c.openVote()
	if v == nil || v.id != id {
		return refusal("The lesson has already moved on.")
	}
	v.shown = true
	v.answered <- v.describeMost()
	v.answered = nil
	c.draw()
	return nil
}

// describeMost is the answer that most have chosen; empty without votes. A tie is none of the choices, so it
// is neither right nor wrong.
func (v *vote) describeMost() string {
	var most []string
	for _, b := range v.count() {
		if b.Most {
			most = append(most, b.choice)
		}
	}
	if len(most) > 1 {
		return "a tie between “" + strings.Join(most, "” and “") + "”"
	}
	return strings.Join(most, "")
}

// bar is an answer with its votes.
type bar struct {
	Text   string
	Votes  int
	Share  int  // of all votes, in percent
	Most   bool // most students have chosen it
	Mine   bool
	Right  bool   // the run has proven it
	choice string // as the lesson knows it
}

// count counts the votes: those of each choice, or of the texts that were given, the most frequent first.
func (v *vote) count() []bar {
	votes := map[string]int{} // by the text in lower case
	texts := map[string]string{}
	for _, text := range v.given {
		key := strings.ToLower(text)
		votes[key]++
		texts[key] = max(texts[key], text) // one of them, always the same
	}
	var out []bar
	for _, choice := range v.Choices {
		text := cleanLine(choice, maxAnswer)
		out = append(out, bar{Text: text, Votes: votes[strings.ToLower(text)], choice: choice})
	}
	if len(v.Choices) == 0 {
		for key, n := range votes {
			out = append(out, bar{Text: texts[key], Votes: n, choice: texts[key]})
		}
		slices.SortFunc(out, func(a, b bar) int { return cmp.Or(cmp.Compare(b.Votes, a.Votes), strings.Compare(a.Text, b.Text)) })
	}
	most := 0
	for _, b := range out {
		most = max(most, b.Votes)
	}
	for i := range out {
		b := &out[i]
		b.Share = b.Votes * 100 / max(1, len(v.given))
		b.Most = b.Votes == most && most > 0
	}
	return out
}

// measure puts beside the votes what is known until now.
func (c *Class) measure() {
	if c.stage == nil || c.stage.over {
		return
	}
	for _, v := range c.stage.votes {
		if v.answered == nil && v.Measure != "" && v.result == nil {
			v.measured = c.stage.Measure(v.Measure)
		}
	}
	for b := range c.used {
		b.look()
	}
}
