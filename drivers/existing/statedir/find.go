package statedir

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	identityFile  = "cluster.json"
	formatVersion = 1
)

// directory is a state directory with its record. One without a record is from a release that named directories
// after the list of hosts, see legacy.go.
type directory struct {
	path string
	Identity
}

func (d *directory) isLegacy() bool { return d.Version == 0 }

// Find returns the directory of a cluster below root, and records the sighting there. It makes one if there is none.
func Find(ctx context.Context, root string, s Sighting, warn func(string)) (string, error) {
	r, err := openRegistry(ctx, filepath.Join(root, "clusters"))
	if err != nil {
		return "", err
	}
	defer r.close()

	matches := r.findRecorded(s)
	for _, old := range r.findLegacy(s) {
		if err := r.moveOutOthers(old, s); err != nil {
			return "", err
		}
		matches = append(matches, old)
	}
	if len(matches) == 0 {
		r.warnOfPredecessors(s, warn)
		matches = append(matches, r.add(s))
	}

	// An open cluster has the path of its directory in its record.
	main := matches[max(0, slices.IndexFunc(matches, (*directory).isOpen))]
	if len(s.Members)+len(s.Endpoints) == 0 {
		return main.path, os.MkdirAll(main.path, 0o700) // nothing was seen, so nothing is settled
	}
	for _, other := range matches {
		if other == main || other.isOpen() {
			continue
		}
		if err := main.merge(other); err != nil {
			return "", err
		}
	}
	return main.path, main.record(s)
}

// Update records a sighting in a directory that is known to be right, as after an operation has moved the cluster.
func Update(ctx context.Context, dir string, s Sighting) error {
	r, err := openRegistry(ctx, filepath.Dir(dir))
	if err != nil {
		return err
	}
	defer r.close()

	d, err := readDirectory(dir)
	if err != nil || len(s.Members) == 0 {
		return err
	}
	return d.record(s)
}

// registry is all state directories, locked against other commands.
type registry struct {
	path        string
	directories []*directory
	close       func()
}

func openRegistry(ctx context.Context, path string) (*registry, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	unlock, err := lab.LockFile(ctx, filepath.Join(path, ".lock"), "another etcdrill")
	if err != nil {
		return nil, err
	}

	r := &registry{path: path, close: unlock}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if e.Type().IsRegular() {
			continue
		}
		d, unreadable := readDirectory(filepath.Join(path, e.Name()))
		err = errors.Join(err, unreadable)
		r.directories = append(r.directories, d)
	}
	if err != nil {
		unlock()
	}
	return r, err
}

func readDirectory(path string) (*directory, error) {
	d := &directory{path: path}
	file := filepath.Join(path, identityFile)
	switch err := lab.ReadJSON(file, &d.Identity); {
	case errors.Is(err, fs.ErrNotExist):
		d.IDs = d.readLegacyIDs()
	case err != nil:
		return d, fmt.Errorf("can't tell which cluster %s belongs to: %w. If %s is damaged, delete that file", path, err, identityFile)
	case d.Version > formatVersion:
		return d, fmt.Errorf("%s was written by a newer etcdrill: use that one", file)
	}
	return d, nil
}

// findRecorded returns the directory that matches best. There are several only if all are beyond doubt.
func (r *registry) findRecorded(s Sighting) (best []*directory) {
	most := none
	for _, d := range r.directories {
		if d.isLegacy() || d.MergedInto != "" {
			continue
		}
		switch found := s.compare(d.Identity); {
		case found > most:
			most = found
			best = []*directory{d}
		case found == membersAndID:
			best = append(best, d)
		}
	}
	return best
}

func (r *registry) warnOfPredecessors(s Sighting, warn func(string)) {
	for _, d := range r.directories {
		if s.hasReplaced(d.Identity) {
			store := lab.Quote([]string{"--store", filepath.Join(d.path, lab.BackupsDir)})
			warn("other machines had these addresses before. To use their backups, add " + store)
		}
	}
}

// add names a new directory. Confirmation codes depend on that name, so another machine gives the same hosts the same one.
func (r *registry) add(s Sighting) *directory {
	name := s.legacyName()
	if len(s.Others) > 0 {
		name = HashName(name, s.Unit)
	}
	for r.isTaken(name) {
		name = HashName(name, s.Unit)
	}
	d := &directory{path: filepath.Join(r.path, name)}
	r.directories = append(r.directories, d)
	return d
}

// isTaken is false for an empty directory, which a command has made that saw no member.
func (r *registry) isTaken(name string) bool {
	files, _ := os.ReadDir(filepath.Join(r.path, name))
	return len(files) > 0
}

// HashName makes a name of the form that directories have, and open clusters on their hosts.
func HashName(parts ...string) string {
	return fmt.Sprintf("cluster-%.5x", sha256.Sum256([]byte(strings.Join(parts, "\n"))))
}

func (d *directory) record(s Sighting) error {
	d.learn(s.Identity)
	for i, m := range d.Members {
		if slices.Contains(s.Vacated, m.Place) {
			d.Members[i].HasData = false
		}
	}
	return d.write()
}

// write leaves a record alone that is up to date, so that a full disk doesn't keep anybody from pruning.
func (d *directory) write() error {
	d.Version = formatVersion
	data, err := json.MarshalIndent(d.Identity, "", "  ")
	if err != nil {
		return err
	}
	file := filepath.Join(d.path, identityFile)
	if old, err := os.ReadFile(file); err == nil && bytes.Equal(old, data) {
		return nil
	}
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return err
	}
	return lab.ReplaceFile(file, 0o600, bytes.NewReader(data), true)
}

// OpenDir is the directory, in that of a cluster, in which the driver keeps the cluster while it is open.
const OpenDir = "open"

// isOpen tells that an operation may be running or unfinished.
func (d *directory) isOpen() bool {
	open, _ := fs.Glob(os.DirFS(d.path), OpenDir+"/*/cluster-*")
	return len(open) > 0
}
