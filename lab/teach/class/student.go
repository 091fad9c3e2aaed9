package class

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/etcdrill/etcdrill/reports/live"
)

// student is one who has joined. They are the same one after a reload, with a closed laptop, and if
// they join again with the same browser.
type student struct {
	id     string // for the teacher's page
	key    string // in their cookie
	name   string
	screen *live.Feed
	stuck  time.Time       // since when; zero: not
	bench  *Bench          // their lab, or their place in the queue; nil: none
	solved *sharedExercise // the last one that they have solved
	ctx    context.Context
	leave  context.CancelFunc // ends ctx, and with it what their browsers get
}

// maxName is how long a name may be.
const maxName = 40

// cleanLine makes text of people one line that does not change how other text is shown.
func cleanLine(text string, most int) string {
	text = strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		if r != '\u200d' && !unicode.IsSpace(r) && !unicode.IsGraphic(r) { // the joiner is a part of emojis
			return -1
		}
		return r
	}, text)), " ")
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most-1]) + "…"
	}
	return text
}

// join takes a student who knows the code. One who is known already keeps everything.
func (c *Class) join(known *student, from, code, name string) (*student, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known == nil {
		if err := c.checkCode(from, code); err != nil {
			return nil, err
		}
	}
	name = cleanLine(name, maxName)
	if name == "" {
		return nil, refusal("Type your name as well.")
	}
	s := known
	if s == nil {
		if len(c.students) >= maxStudents {
			return nil, refusal("The class is full.")
		}
		s = &student{id: strings.ToLower(rand.Text()[:8]), key: rand.Text()}
		s.screen = c.newFeed(audience{student: s})
		s.ctx, s.leave = context.WithCancel(c.ctx)
		c.students = append(c.students, s)
	}
	s.name = ""
	s.name = c.distinctName(name)
	c.draw()
	return s, nil
}

// maxStudents keeps a program from filling the memory.
const maxStudents = 300

// distinctName adds a number to a name that another student has.
func (c *Class) distinctName(name string) string {
	out := name
	for n := 2; slices.ContainsFunc(c.students, func(s *student) bool { return strings.EqualFold(s.name, out) }); n++ {
		out = fmt.Sprintf("%s (%d)", name, n)
	}
	return out
}

// wrongCodes are those that came from an address.
type wrongCodes struct {
	count int
	until time.Time // no other code is looked at before
}

// How many wrong codes cost nothing, how long the wait is after the next one, and how often it doubles.
const (
	freeCodes = 5
	firstWait = 10 * time.Second
	doublings = 4
)

// checkCode slows down those who guess: after some wrong codes, each further one doubles the wait.
func (c *Class) checkCode(from, code string) error {
	w := c.wrong[from]
	if w == nil {
		w = &wrongCodes{}
	}
	if wait := time.Until(w.until); wait > 0 {
		return refusal(fmt.Sprintf("Too many wrong codes. Try again in %d seconds.", int(wait.Seconds())+1))
	}
	digits := strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '-' {
			return -1
		}
		return r
	}, code)
	if subtle.ConstantTimeCompare([]byte(digits), []byte(c.code)) == 1 {
		delete(c.wrong, from)
		return nil
	}
	if w.count++; w.count >= freeCodes {
		w.until = time.Now().Add(firstWait << min(w.count-freeCodes, doublings))
	}
	if len(c.wrong) > 10*maxStudents {
		clear(c.wrong)
	}
	c.wrong[from] = w
	return refusal("Wrong class code. The code is on the teacher's screen.")
}

// findSource returns where a request comes from: one host, or one network of IPv6, which has as many
// addresses as it likes.
func findSource(r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	if ip := net.ParseIP(host); ip != nil && ip.To4() == nil {
		return ip.Mask(net.CIDRMask(64, 128)).String()
	}
	return host
}

// findStudent finds the student with an id; nil if there is none.
func (c *Class) findStudent(id string) *student {
	for _, s := range c.students {
		if s.id == id {
			return s
		}
	}
	return nil
}

// setStuck notes that a student waits for help, or no longer.
func (c *Class) setStuck(s *student, stuck bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !stuck:
		s.stuck = time.Time{}
	case s.stuck.IsZero():
		s.stuck = time.Now()
	}
	c.draw()
}

// remove takes a student out of the class, with their lab.
func (c *Class) remove(id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.findStudent(id)
	if s == nil {
		return refusal("This student has already left.")
	}
	if s.bench != nil {
		s.bench.stop()
	}
	c.students = slices.DeleteFunc(c.students, func(o *student) bool { return o == s })
	for _, v := range c.allVotes() {
		delete(v.given, s)
	}
	s.leave()
	c.draw()
	return nil
}

func (c *Class) allVotes() []*vote {
	if c.stage == nil {
		return nil
	}
	return c.stage.votes
}
