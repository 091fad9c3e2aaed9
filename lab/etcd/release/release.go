// Package release finds releases of etcd by their number: in the user's cache, else among the archives
// of the etcd project, else as Go modules, which a go command builds.
package release

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/cache"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Options say how Find gets a release that is not in the cache.
type Options struct {
	// Platform is that of the hosts that run it.
	Platform lab.Platform
	// Say is told what takes long, and how far it is; may be nil.
	Say func(what string)
}

func (o Options) say(format string, args ...any) {
	if o.Say != nil {
		o.Say(fmt.Sprintf(format, args...))
	}
}

var number = regexp.MustCompile(`^v?([0-9]+\.[0-9]+(\.[0-9]+(-[0-9a-z.]+)?)?)$`)

// Parse reads the number of a release as people type it, such as v3.5.12. It is empty for the path of a
// directory: one that is named like a release needs ./ in front.
func Parse(text string) string {
	found := number.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if found == nil {
		return ""
	}
	return found[1]
}

// FindAll returns a spec with directories instead of releases.
func FindAll(ctx context.Context, spec lab.Spec, o Options) (lab.Spec, error) {
	dir, err := findDir(ctx, spec.Etcd, o)
	if err != nil {
		return spec, lab.KeyErrorf("{etcd}: %w", err)
	}
	spec.Etcd, spec.EtcdOf = dir, maps.Clone(spec.EtcdOf)
	for _, name := range slices.Sorted(maps.Keys(spec.EtcdOf)) {
		if spec.EtcdOf[name], err = findDir(ctx, spec.EtcdOf[name], o); err != nil {
			return spec, fmt.Errorf("etcd for %s: %w", name, err)
		}
	}
	return spec, nil
}

// findDir returns the directory of a release, or the directory that was given.
func findDir(ctx context.Context, given string, o Options) (string, error) {
	version := Parse(given)
	if version == "" {
		return given, nil
	}
	if info, err := os.Stat(given); err == nil && info.IsDir() {
		o.say("etcd %s is the release, not the directory of that name, which is ./%s", version, given)
	}
	return Find(ctx, version, o)
}

// Find returns the directory with the programs of a release. It gets those that are not there, once for
// all processes of this user.
func Find(ctx context.Context, version string, o Options) (dir string, err error) {
	if err := CheckNumber(version); err != nil {
		return "", err
	}
	if o.Platform.OS == "" {
		o.Platform = lab.ThisPlatform()
	}
	home, err := cache.Dir("etcd")
	if err != nil {
		return "", err
	}
	dir = filepath.Join(home, "v"+version)
	if o.Platform != lab.ThisPlatform() {
		dir += "-" + o.Platform.OS + "-" + o.Platform.Arch
	}
	check := func(dir string) error { return cache.CheckPrograms(dir, programs(version)) }
	return dir, cache.Install(ctx, dir, check, func(work string) error { return get(ctx, version, work, o) })
}

// Read asks the etcd of a directory for its release. It must run on this machine.
func Read(ctx context.Context, dir string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	file := filepath.Join(dir, "etcd")
	cmd := exec.CommandContext(ctx, file, "--version")
	cmd.Env = append(os.Environ(), etcd.ArchVariables(lab.ThisPlatform().Arch)...)
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: expected an etcd that runs on this machine: %w", file, err)
	}
	return settings.ReleaseIn(out)
}

// get fills a directory with the programs of a release.
func get(ctx context.Context, version, work string, o Options) error {
	missing := fetch(ctx, version, work, o)
	if missing == nil || ctx.Err() != nil || errors.As(missing, new(*cache.ChecksumError)) {
		return missing
	}
	built := build(ctx, version, work, o)
	if built == nil || ctx.Err() != nil {
		return built
	}
	near := suggest(version)
	if near != "" {
		near += "."
	}
	return fmt.Errorf("etcd %s is not available.%s The download failed: %w. The build from Go modules failed: %w", version, near, missing, built)
}

// programs are what a release has.
func programs(version string) []string {
	if n, err := versions.Parse(version); err == nil && n[1] < 5 {
		return []string{"etcd", "etcdctl"}
	}
	return []string{"etcd", "etcdctl", "etcdutl"}
}
