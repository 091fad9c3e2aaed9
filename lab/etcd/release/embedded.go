package release

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
)

// FindEmbedded finds an executable with the embedded etcd and the helpers of labs: the running one
// if it calls tools.Main, otherwise the one that ETCDRILL_BINARY names. Any other program would do
// its own work again when it is started as a helper. For a test binary, that is all its tests.
func FindEmbedded() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	lacks, err := lacksTools(self)
	if err != nil {
		return "", err
	}
	if !lacks {
		return self, nil
	}
	if named := os.Getenv("ETCDRILL_BINARY"); named != "" {
		return named, nil
	}
	return "", fmt.Errorf("a lab needs the etcdrill binary, and the running program (%s) is not etcdrill. "+
		"Set ETCDRILL_BINARY or the driver's Options.Binary to its path, or call tools.Main at the start of main or TestMain", self)
}

// lacksTools tells that an executable certainly never calls tools.Main, without starting it. The
// linker drops functions that nothing calls, and even a stripped binary has the names of the others
// for its stack traces. If the name of FindEmbedded is missing too, the binary is packed or
// obfuscated, and nothing is known.
func lacksTools(executable string) (bool, error) {
	// The names are put together here, because a constant would itself be found in the file.
	here := reflect.TypeFor[Options]().PkgPath()
	own := []byte(here + ".FindEmbedded\x00")
	tools := []byte(strings.TrimSuffix(here, "lab/etcd/release") + "drivers/local/tools.Main\x00")

	f, err := os.Open(executable)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }() // only read
	const step = 1 << 20
	window, hasNames := make([]byte, step+len(own)+len(tools)), false
	for at := int64(0); ; at += step {
		n, err := f.ReadAt(window, at)
		if bytes.Contains(window[:n], tools) {
			return false, nil
		}
		hasNames = hasNames || bytes.Contains(window[:n], own)
		if errors.Is(err, io.EOF) {
			return hasNames, nil
		}
		if err != nil {
			return false, err
		}
	}
}
