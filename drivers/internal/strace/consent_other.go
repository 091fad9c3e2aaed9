//go:build !linux

package strace

import "errors"

func execWithConsent([]string) error { return errors.New("tracing needs Linux") }
