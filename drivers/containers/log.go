package containers

import (
	"context"

	"github.com/charmbracelet/x/ansi"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// logLines is enough for the last start of a member that doesn't work.
const logLines = 2000

// readLog hides passwords, because logs end up in reports. It also drops the colours of start scripts.
func (m *member) readLog(ctx context.Context, lines int) ([]byte, error) {
	log, err := m.container.Log(ctx, lines)
	return etcd.HidePasswords([]byte(ansi.Strip(string(log)))), err
}
