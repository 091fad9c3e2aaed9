package gameday

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// Console talks to the person who repairs. With a surprise it is open before the disaster, and answers the same then.
type Console struct {
	In  io.Reader
	Out io.Writer
	// Shell runs a shell on a host of a lab, on the first one if the name is empty. It is nil on an existing cluster.
	Shell func(ctx context.Context, host string) error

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
func (c *Console) attend(ctx context.Context, e *lab.Env, d *day) bool {
	c.mu.Lock()
	c.journal = e.Journal
	c.hints = d.kind.Hints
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
		c.runShell(ctx, "")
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
			c.runShell(ctx, strings.TrimSpace(host))
		case word == "noticed":
			c.say(c.notice())
		case word == "hint":
			c.notice()
			c.say(c.nextHint())
		case word != "done":
			fmt.Fprintln(c.Out, help)
		case c.hasStruck():
			return true
		default:
			c.say("Nothing has happened yet. Ctrl-C ends the game day.")
		}
	}
	if c.Shell != nil {
		fmt.Fprintln(c.Out)
		return c.hasStruck()
	}
	c.say("\nThere is no input, so the game day ends when all members serve again.")
	return false
}

func (c *Console) say(text string) { fmt.Fprintln(c.Out, strings.Join(drill.Wrap(text, 80), "\n")) }

func (c *Console) runShell(ctx context.Context, host string) {
	if err := c.Shell(ctx, host); err != nil {
		c.say(lab.Printable(err.Error()))
	}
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
	return "Noted."
}

func (c *Console) nextHint() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.journal == nil:
		return "Keep an eye on the members, and ask again later."
	case len(c.hints) == 0:
		return "There are no more hints."
	}
	hint := c.hints[0]
	c.hints = c.hints[1:]
	c.journal.Add(lab.Event{Kind: lab.EventMilestone, Name: lab.MilestoneHint, Text: "a hint was taken"})
	return hint
}
