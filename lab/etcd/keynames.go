package etcd

import "strings"

// EndsInsideName tells whether a prefix may match neighbours that were not meant, as
// /registry/pods/shop matches /registry/pods/shop2/.
func EndsInsideName(prefix string) bool {
	return !strings.HasSuffix(prefix, "/") && !strings.HasSuffix(prefix, ":")
}

// CompleteName extends a prefix of a key to the end of the name that it ends in: up to the next
// slash, or to the end of the key.
func CompleteName(prefix, key string) string {
	if i := strings.IndexByte(key[len(prefix):], '/'); i >= 0 {
		return key[:len(prefix)+i+1]
	}
	return key
}
