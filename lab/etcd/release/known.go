package release

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/etcdrill/etcdrill/lab/base/cache"
	"github.com/etcdrill/etcdrill/lab/base/versions"
)

// newest are the newest releases when this etcdrill was made. There may be newer ones.
var newest = []string{"3.4.45", "3.5.37", "3.6.18", "3.7.5"}

// Newest is the newest release of a minor release such as 3.5, as far as etcdrill knows; else empty.
func Newest(minor string) string {
	for _, v := range newest {
		if versions.Minor(v) == minor {
			return v
		}
	}
	return ""
}

// early are suffixes of the etcd project's own releases.
var early = regexp.MustCompile(`^(alpha|beta|rc)\.[0-9]+$`)

// Core is the release of the etcd project that another one was made of: 3.5.21 of 3.5.21-k3s1 and of
// 3.5.21-0. Early releases such as 3.7.0-rc.0 stay what they are.
func Core(version string) string {
	core, suffix, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(version), "v"), "-")
	if early.MatchString(suffix) {
		return core + "-" + suffix
	}
	return core
}

// CheckNumber refuses what can't be the number of a release of the etcd project.
func CheckNumber(version string) error {
	if core := Core(version); core != version {
		return fmt.Errorf("etcd %s is another project's build. The upstream etcd release is %s", version, core)
	}
	if _, err := versions.Parse(version); err != nil {
		return fmt.Errorf("etcd %s: expected three numbers.%s", version, suggest(version))
	}
	return nil
}

// suggest names releases near one that was not found. It is empty if that one should exist.
func suggest(version string) string {
	minor := versions.Minor(version)
	last := Newest(minor)
	if last == "" {
		return " The newest releases that etcdrill knows are " + strings.Join(newest, ", ")
	}
	given, err := versions.Parse(version)
	if known, kerr := versions.Parse(last); err == nil && kerr == nil && given[2] <= known[2] {
		return ""
	}
	return fmt.Sprintf(" The newest %s that etcdrill knows is %s", minor, last)
}

// FindCached finds the newest etcd of a minor version that needs no download; empty if there is none.
func FindCached(minor string) (newest string) {
	dir, err := cache.Dir("etcd")
	if err != nil {
		return ""
	}
	entries, _ := os.ReadDir(dir) // without a cache, a release is downloaded
	for _, e := range entries {
		if v := Parse(e.Name()); v != "" && versions.Minor(v) == minor && (newest == "" || versions.Compare(v, newest) > 0) {
			newest = v
		}
	}
	return newest
}
