package containers

import (
	"context"
	"regexp"
)

// loggedPassword matches etcd's warning about a variable that is meant for a start script, in which it prints the value.
var loggedPassword = regexp.MustCompile(`(?m)(ETCD_\w*PASSWORD=).*?("\})?$`)

// readLog hides passwords, because logs end up in reports.
func (m *member) readLog(ctx context.Context, lines int) ([]byte, error) {
	log, err := m.container.Log(ctx, lines)
	return loggedPassword.ReplaceAll(log, []byte("${1}HIDDEN${2}")), err
}
