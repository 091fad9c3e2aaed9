package versions

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Minor is a release without its patch: 3.7 of 3.7.3.
func Minor(version string) string {
	parts := strings.SplitN(strings.TrimSpace(version), ".", 3)
	return strings.Join(parts[:min(2, len(parts))], ".")
}

// Parse reads the three numbers of a release, and ignores a suffix as in
// 3.7.0-rc.0.
func Parse(release string) (n [3]int, err error) {
	core, _, _ := strings.Cut(release, "-")
	parts := strings.Split(core, ".")
	for i := range n {
		if len(parts) != len(n) {
			err = errors.New("not three numbers")
		} else if err == nil {
			n[i], err = strconv.Atoi(parts[i])
		}
	}
	if err != nil {
		err = fmt.Errorf("release %q: expected one such as 3.7.3: %w", release, err)
	}
	return n, err
}
