package teach

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports"
)

// AskQuestion prints a question and reads lines until one is an answer. An empty line, or the end of
// in, is none.
func AskQuestion(ctx context.Context, q lab.Question, in *os.File, out io.Writer, how reports.Options) (string, error) {
	if err := dropTyped(in); err != nil {
		return "", err
	}
	reports.Question(out, q, how)
	prompt := "Your answer (Enter to skip): "
	if n := len(q.Choices); n > 0 {
		prompt = fmt.Sprintf("Your answer, 1 to %d (Enter to skip): ", n)
	}
	for {
		fmt.Fprint(out, prompt)
		line, err := readTyped(ctx, in)
		if errors.Is(err, io.EOF) {
			fmt.Fprintln(out)
			return "", nil
		}
		if err != nil || line == "" || len(q.Choices) == 0 {
			return line, err
		}
		for i, c := range q.Choices {
			if line == strconv.Itoa(i+1) || strings.EqualFold(line, c) {
				return c, nil
			}
		}
		fmt.Fprintf(out, "%q is not one of the choices.\n", line)
	}
}

// RevealAnswer prints the answer to a question, and waits for a line or the end of in.
func RevealAnswer(ctx context.Context, p lab.Prediction, in *os.File, out io.Writer, how reports.Options) error {
	if err := dropTyped(in); err != nil {
		return err
	}
	reports.WritePrediction(out, p, how)
	fmt.Fprint(out, "\n"+continuePrompt)
	_, err := readTyped(ctx, in)
	if fmt.Fprintln(out); errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

const continuePrompt = "Press Enter to continue: "

// readTyped waits for a line. It reads only when there is one, so that nothing is taken from the next
// question, or from another program, after ctx has ended.
func readTyped(ctx context.Context, in *os.File) (string, error) {
	for ctx.Err() == nil {
		ready, err := isTyped(in, 100*time.Millisecond)
		if err != nil {
			return "", err
		}
		if ready {
			line := make([]byte, 4096) // a terminal has no longer ones
			n, err := in.Read(line)
			return strings.TrimSpace(string(line[:n])), err
		}
	}
	return "", ctx.Err()
}

// dropTyped drops lines that were typed before the question.
func dropTyped(in *os.File) error {
	for {
		ready, err := isTyped(in, 0)
		if err != nil || !ready {
			return err
		}
		if _, err := in.Read(make([]byte, 4096)); err != nil {
			return nil // the end: the question has no answer
		}
	}
}

// isTyped waits until there is a line to read.
func isTyped(in *os.File, atMost time.Duration) (bool, error) {
	var files unix.FdSet
	files.Set(int(in.Fd()))
	limit := unix.NsecToTimeval(int64(atMost))
	n, err := unix.Select(int(in.Fd())+1, &files, nil, nil, &limit)
	if errors.Is(err, unix.EINTR) {
		return false, nil
	}
	return n > 0, err
}
