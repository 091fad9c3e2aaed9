package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestAFixIsWrappedSoThatItCanBePasted(t *testing.T) {
	command := "etcdctl " + strings.Repeat("--flag ", 20) + "defrag"
	comment := lab.Comment(strings.Repeat("certificate ", 20) + "\nreboot, then run `systemctl restart etcd`")
	var out strings.Builder
	PrintFix(&out, 7, []lab.Advice{lab.Script(command), comment})

	first, rest, _ := strings.Cut(out.String(), "\n")
	if strings.TrimSpace(first) != command {
		t.Errorf("the command is broken: %q", first)
	}
	for line := range strings.Lines(rest) {
		if !strings.HasPrefix(line, "       # ") || len(line) > HelpWidth+1 {
			t.Errorf("this is no comment that fits: %q", line)
		}
	}
	joined := strings.ReplaceAll(rest, "\n       #   ", " ")
	if !slices.Equal(strings.Fields(joined), strings.Fields(comment.String())) {
		t.Errorf("the comment has other words: %s", rest)
	}
}
