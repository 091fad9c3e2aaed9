package etcd

import (
	"regexp"
)

// loggedPassword matches etcd's warning about a variable that is meant for a start script, in which it prints the value.
var loggedPassword = regexp.MustCompile(`(?m)(ETCD_\w*PASSWORD=).*?("\}\r?)?$`)

// HidePasswords takes the passwords out of a member's log, because logs end up in errors and reports.
func HidePasswords(log []byte) []byte {
	return loggedPassword.ReplaceAll(log, []byte("${1}HIDDEN${2}"))
}

// ReadLogTail returns the last n bytes of a log, without passwords. It asks read for more, because a password can't be
// recognized once the name of its variable is cut off.
func ReadLogTail(n int, read func(n int) ([]byte, error)) ([]byte, error) {
	const margin = 4 << 10
	log, err := read(max(n, n+margin))
	log = HidePasswords(log)
	return log[len(log)-min(max(n, 0), len(log)):], err
}
