package gameday

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Console talks to the person who repairs. With a surprise it is open before the disaster, and answers the same then.
type Console struct {
	In  io.Reader
	Out io.Writer
	// Shell runs a shell on a host of a lab, on the first one if the name is empty. It is nil on an existing cluster.
	// The words that are typed there go to answer, and the shell ends when that says that the person is done.
	Shell func(ctx context.Context, host string, answer func(word string) (reply string, isDone bool)) error

	open     sync.Once
	ended    chan struct{}
	saidDone bool // otherwise the input has ended

	mu      sync.Mutex
	journal *lab.Journal // nil before the handover
	hints   []string
	struck  bool
	noticed time.Time
}

// Open begins the conversation, unless it has begun.
func (c *Console) Open(ctx context.Context) {
	c.open.Do(func() {
		c.ended = make(chan struct{})
		go func() {
			defer close(c.ended)
			c.saidDone = c.converse(ctx)
		}()
	})
}

// Strike says that the disaster has begun.
func (c *Console) Strike() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.struck = true
}

// attend waits for the person. It returns false if there is nobody who could say that the repair is finished.
func (c *Console) attend(ctx context.Context, e *lab.Env, hints []string) bool {
	c.mu.Lock()
	c.journal = e.Journal
	c.hints = hints
	c.struck = true
	c.recordNotice()
	c.mu.Unlock()

	c.Open(ctx)
	select {
	case <-c.ended:
		return c.saidDone
	case <-ctx.Done():
		return true
	}
}

func (c *Console) recordNotice() {
	if c.journal != nil && !c.noticed.IsZero() {
		ago := time.Since(c.noticed).Seconds()
		c.journal.Add(lab.Event{Kind: lab.EventMilestone, Name: lab.MilestoneNoticed, Text: "it was noticed", Seconds: ago})
	}
}

func (c *Console) converse(ctx context.Context) (saidDone bool) {
	help := "\n  noticed       you have seen that something is wrong\n" +
		"  hint          get a hint\n" +
		"  done          you have finished, or give up: judge the cluster\n"
	if c.Shell != nil {
		help += "  shell [HOST]  go back to a shell\n"
		if c.runShell(ctx, "") {
			return true
		}
	}
	fmt.Fprintln(c.Out, help)

	for lines := bufio.NewScanner(c.In); ctx.Err() == nil; {
		fmt.Fprint(c.Out, "gameday> ")
		if !lines.Scan() {
			break
		}
		word, host, _ := strings.Cut(strings.ToLower(strings.TrimSpace(lines.Text())), " ")
		switch {
		case word == "":
		case word == "shell" && c.Shell != nil:
			saidDone = c.runShell(ctx, strings.TrimSpace(host))
		default:
			reply, isDone := c.answer(word)
			fmt.Fprint(c.Out, cmp.Or(reply, help+"\n"))
			saidDone = isDone
		}
		if saidDone {
			return true
		}
	}
	if c.Shell != nil {
		fmt.Fprintln(c.Out)
		return c.hasStruck()
	}
	c.say("\nThere is no input, so the game day ends when all members serve again.")
	return false
}

func (c *Console) say(text string) { fmt.Fprint(c.Out, wrap(text)) }

// answer has no reply to a word that it doesn't know.
func (c *Console) answer(word string) (reply string, isDone bool) {
	switch {
	case word == "noticed":
		return c.notice(), false
	case word == "hint":
		c.notice()
		return c.nextHint(), false
	case word != "done":
		return "", false
	case c.hasStruck():
		return "\n", true
	}
	return "Nothing has happened yet. Ctrl-C at the gameday> prompt ends the game day.\n", false
}

// runShell tells whether the repair is over: the person has typed done in the shell, or the time is up.
func (c *Console) runShell(ctx context.Context, host string) bool {
	var saidDone atomic.Bool
	err := c.Shell(ctx, host, func(word string) (string, bool) {
		reply, isDone := c.answer(word)
		if isDone {
			saidDone.Store(true)
		}
		return reply, isDone
	})
	if err != nil {
		c.say(lab.Printable(err.Error()))
	}
	return saidDone.Load() || ctx.Err() != nil
}

func (c *Console) hasStruck() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.struck
}

// notice ignores a false alarm without saying so, which would tell the moment.
func (c *Console) notice() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.struck && c.noticed.IsZero() {
		c.noticed = time.Now()
		c.recordNotice()
	}
	return "Noted.\n"
}

func (c *Console) nextHint() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.journal == nil:
		return "Keep an eye on the members, and ask again later.\n"
	case len(c.hints) == 0:
		return "There are no more hints.\n"
	}
	hint := c.hints[0]
	c.hints = c.hints[1:]
	c.journal.Add(lab.Event{Kind: lab.EventMilestone, Name: lab.MilestoneHint, Text: "a hint was taken"})
	return hint
}
