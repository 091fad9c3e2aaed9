package menu

import (
	"errors"
	"io"
	"os"
	"os/signal"
)

// ErrInterrupted is returned by Ask if an interrupt comes while a question waits.
var ErrInterrupted = errors.New("interrupted")

// answers reads what is typed. An interrupt is ErrInterrupted, also one that came shortly
// before the question. One that comes while a command runs is for that command.
type answers struct {
	in          io.Reader
	interrupted chan os.Signal
}

// listen makes answers. stop ends it.
func listen(in io.Reader) answers {
	a := answers{in: in, interrupted: make(chan os.Signal, 1)}
	signal.Notify(a.interrupted, os.Interrupt)
	return a
}

func (a answers) stop() { signal.Stop(a.interrupted) }

// forget drops an interrupt that a command has handled.
func (a answers) forget() {
	select {
	case <-a.interrupted:
	default:
	}
}

func (a answers) Read(p []byte) (int, error) {
	type read struct {
		text []byte
		err  error
	}
	done := make(chan read, 1)
	go func() {
		text := make([]byte, len(p))
		n, err := a.in.Read(text)
		done <- read{text[:n], err}
	}()
	select {
	case r := <-done:
		return copy(p, r.text), r.err
	case <-a.interrupted:
		return 0, ErrInterrupted
	}
}
