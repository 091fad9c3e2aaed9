package linux

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// scriptEcho has empty settings, and fails each script with its text.
type scriptEcho struct{ lab.Host }

func (scriptEcho) Get(_ context.Context, _ string, w io.Writer) error {
	_, err := io.WriteString(w, "{}")
	return err
}

func (scriptEcho) Put(context.Context, string, fs.FileMode, io.Reader) error { return nil }

func (scriptEcho) Run(_ context.Context, c lab.Cmd) (lab.Output, error) {
	script, _ := io.ReadAll(c.Stdin)
	return lab.Output{}, errors.New(string(script))
}

func TestAnAgentRestartsWithTheNewAddresses(t *testing.T) {
	l := &linuxLab{Cluster: &lab.Cluster{ID: "moved"}}
	err := l.relocateAgent(t.Context(), scriptEcho{}, Node{Found: &Found{}}, strings.ToUpper)
	if err == nil || !strings.Contains(err.Error(), "systemctl restart "+agentUnit(l.ID)) {
		t.Errorf("got %v", err)
	}
}
