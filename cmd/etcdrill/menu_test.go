package main

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"charm.land/cvt"
	"github.com/charmbracelet/x/ansi"
	"github.com/creack/pty"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// terminal is a real terminal of 80 × 24 with etcdrill on it.
type terminal struct {
	t      *testing.T
	keys   *os.File
	screen *cvt.SafeEmulator
	ended  chan error
}

// openTerminal starts etcdrill without arguments on a terminal, with a state directory of its own.
func openTerminal(t *testing.T) *terminal {
	c := built(t, "", "").command()
	c.Env = append(c.Env, "NO_COLOR=1", "TERM=xterm-256color")
	f, err := pty.StartWithSize(c, &pty.Winsize{Rows: 24, Cols: 80})
	if err != nil {
		t.Fatal(err)
	}
	x := &terminal{t, f, cvt.NewSafeEmulator(80, 24), make(chan error, 1)}
	go io.Copy(x.screen, f) // ends with an error once the program has ended
	go io.Copy(f, x.screen) // answers of the terminal
	go func() { x.ended <- c.Wait() }()
	t.Cleanup(func() {
		c.Process.Kill()
		f.Close()
	})
	return x
}

// see waits until the screen has all these texts.
func (x *terminal) see(texts ...string) {
	x.t.Helper()
	x.seeAfter("", texts...)
}

// seeAfter is see for the part of the screen that follows a mark.
func (x *terminal) seeAfter(mark string, texts ...string) {
	x.t.Helper()
	shown := ""
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		shown = ansi.Strip(x.screen.Render()) // String takes no lock
		_, part, _ := strings.Cut(shown, mark)
		missing := false
		for _, text := range texts {
			missing = missing || !strings.Contains(part, text)
		}
		if !missing {
			return
		}
	}
	x.t.Fatalf("the screen has not all of %q:\n%s", texts, shown)
}

const (
	keyUp    = "\x1b[A"
	keyDown  = "\x1b[B"
	keyRight = "\x1b[C"
	keyLeft  = "\x1b[D"
	keyEnter = "\r"
)

// press types keys, and waits for what they lead to.
func (x *terminal) press(keys string, texts ...string) {
	x.t.Helper()
	if _, err := io.WriteString(x.keys, keys); err != nil {
		x.t.Fatal(err)
	}
	x.see(texts...)
}

// run types keys that start a command, and waits until that has ended. The screen still has the prompts of earlier commands,
// and an Enter that is typed at the sight of those goes to the menu that is just closing.
func (x *terminal) run(keys, says string) {
	x.t.Helper()
	x.press(keys)
	x.seeAfter(says, "Press Enter to return to the menu")
}

// A cluster is set up, broken, healed and removed from the menu alone.
//
//test:needs labs
func TestMenu(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	x := openTerminal(t)
	x.see("no cluster yet", "> Run a drill", "Test a backup", "My cluster is down", "Change a cluster", "Teach", "q quit")
	x.press(keyUp+keyUp, "> Labs")
	x.press(keyRight, "> Start a lab", "$ etcdrill up NAME")
	x.press(keyEnter, "Name of the lab")
	x.press(keyEnter, "Where does it run?")
	x.press(keyEnter, "Number of etcd members")
	x.press("\x7f1"+keyEnter, "Spare nodes")
	x.press(keyEnter, "Control planes")
	x.press(keyEnter, "Workers")
	x.press(keyEnter, "Balancer")
	x.run(keyEnter, "$ etcdrill up lab --driver=local --members=1")
	x.press(keyEnter, "lab (local lab): 1 of 1 voting members up", "m1 leader", "active faults: none")

	x.press(keyLeft+keyDown+keyDown, "> Keys and values")
	x.press(keyRight+keyEnter, "Key")
	x.press(keyEnter, "Value")
	x.run(keyEnter, "pass: do put")
	x.press(keyEnter, "> Write a value")
	x.press(keyDown+keyEnter, "Key")
	x.press(keyEnter, "Which answer?")
	x.run(keyEnter, `color = "blue"`)
	x.press(keyEnter, "> Read a value")
	x.press(keyLeft+keyDown+keyDown+keyDown+keyDown, "> Havoc")
	x.press(keyRight, "> Kill the leader", "$ etcdrill break crash leader --lab=lab")
	x.press(keyEnter, "Kill m1, the leader of lab?", "> No")
	x.press(keyEnter, "> Kill the leader", "m1 leader")
	x.press(keyEnter, "> No")
	x.press(keyDown, "> Yes")
	x.run(keyEnter, "pass: break crash")
	x.press(keyEnter, "NO QUORUM", "m1 DOWN", "active faults: crash")
	x.press(keyDown, "> Lose the quorum", "Not possible now: the quorum is lost already.")
	x.press(keyUp+keyUp, "> Heal all faults")
	x.run(keyEnter, "pass: heal --all")
	x.press(keyEnter, "m1 leader", "active faults: none")

	x.press(keyLeft+strings.Repeat(keyUp, 6), "> Labs")
	x.press(keyRight+keyUp, "> Remove this lab")
	x.press(keyEnter, "Remove lab with its data?")
	x.run(keyDown+keyEnter, "$ etcdrill down lab")
	x.press(keyEnter, "no cluster yet")
	x.press(keyLeft+keyDown+keyDown, "> Run a drill")
	x.press(keyRight, "> Start here: leader-kill", "$ etcdrill run leader-kill")
	x.press(keyDown+keyEnter, "Which drill?", "The backup archive was damaged in transit (backup-archive-damaged)", "Esc back")
	x.press("\x1b", "> backups")
	x.press("q")
	if err := <-x.ended; err != nil {
		t.Error(err)
	}
}
