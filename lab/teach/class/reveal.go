package class

import (
	"cmp"
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// Reveal shows everybody the answer to a question, until the teacher continues.
func (s *Stage) Reveal(ctx context.Context, p lab.Prediction) error {
	c := s.class
	reading, read := context.WithCancel(ctx)
	defer read()
	c.mu.Lock()
	i := slices.IndexFunc(s.votes, func(v *vote) bool { return v.Text == p.Question && v.result == nil })
	if i < 0 {
		c.mu.Unlock()
		return refusal("The class was not asked this question.")
	}
	s.votes[i].result, s.reveal = &p, &reveal{vote: s.votes[i], read: read}
	c.draw()
	c.mu.Unlock()
	<-reading.Done()
	c.mu.Lock()
	defer c.mu.Unlock()
	s.reveal = nil
	c.draw()
	return ctx.Err()
}

// reveal is the answer that is on all screens.
type reveal struct {
	vote *vote
	read context.CancelFunc
}

// leaveReveal lets the lesson go on after an answer. It is a request of its own, so that a second click
// on the button that began the experiment can't skip the answer.
func (c *Class) leaveReveal(id int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage == nil || c.stage.reveal == nil || c.stage.reveal.vote.id != id {
		return refusal("The lesson has already moved on.")
	}
	c.stage.reveal.read()
	return nil
}

// mark judges an answer as students see it. Nothing is marked before the answer is revealed.
func (v *vote) mark(text string) lab.Mark {
	i := slices.IndexFunc(v.Choices, func(choice string) bool { return cleanLine(choice, maxAnswer) == text })
	if v.result == nil || i < 0 {
		return ""
	}
	return v.result.Mark(v.Choices[i])
}

// score is how a class or a student has done in a lesson.
type score struct {
	Right, Marked int        // answers of the student, or questions that most of the class got right
	Review        []voteView // the questions that somebody got wrong, the worst first
}

// newScore counts the questions that were proven and answered. s is nil for the whole class.
func newScore(votes []voteView, s *student) *score {
	out := &score{}
	for _, v := range slices.Backward(votes) {
		right, wrong := v.Right, v.Wrong
		if s != nil {
			right, wrong = map[lab.Mark]int{lab.MarkRight: 1}[v.Mark], map[lab.Mark]int{lab.MarkWrong: 1}[v.Mark]
		}
		if right+wrong > 0 {
			out.Marked++
		}
		if right > wrong {
			out.Right++
		}
		if wrong > 0 {
			out.Review = append(out.Review, v)
		}
	}
	slices.SortStableFunc(out.Review, func(a, b voteView) int { return cmp.Compare(b.Wrong*a.Votes, a.Wrong*b.Votes) })
	if out.Marked == 0 {
		return nil
	}
	return out
}
