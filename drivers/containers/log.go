package containers

import (
	"context"
	"regexp"

	"github.com/charmbracelet/x/ansi"
)

// loggedPassword matches etcd's warning about a variable that is meant for a start script, in which it prints the value.
var loggedPassword = regexp.MustCompile(`(?m)(ETCD_\w*PASSWORD=).*?("\})?$`)

// readLog hides passwords, because logs end up in reports. It also drops the colours of start scripts.
func (m *member) readLog(ctx context.Context, lines int) ([]byte, error) {
	log, err := m.container.Log(ctx, lines)
	return loggedPassword.ReplaceAll([]byte(ansi.Strip(string(log))), []byte("${1}HIDDEN${2}")), err
}
