package drill

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// The values of the tag input, which marks an argument that may name a file to read on this machine.
const (
	inputPath     = "path"
	inputSnapshot = "snapshot" // It may also be a label, a name in a store, or a file on a member's host.
)

var versionNumber = regexp.MustCompile(`(?i)^v?[0-9]+\.[0-9][-0-9a-z.]*$`)

// findInputs looks for files beside the drill if the working directory doesn't have them. given has the keys that were written.
func (p *parse) findInputs(fields []Field, given map[string]bool) {
	isElsewhere := given["from"] || given["member"] || given["store"]
	for _, f := range fields {
		switch kind := f.tag.Get("input"); {
		case kind == inputPath && f.Type == "map":
			paths := f.value.Interface().(map[string]string)
			for key, path := range paths {
				paths[key] = p.findPath(path)
			}
		case kind == inputPath:
			f.value.SetString(p.findPath(f.value.String()))
		case kind == inputSnapshot && !isElsewhere && strings.ContainsAny(f.value.String(), "./"):
			f.value.SetString(p.findSnapshot(f.value.String()))
		}
	}
}

func (p *parse) findPath(path string) string {
	if path == "" || filepath.IsAbs(path) || versionNumber.MatchString(path) || exists(path) {
		return path
	}
	if beside := filepath.Join(filepath.Dir(p.file), path); exists(beside) {
		return beside
	}
	return path
}

// findSnapshot gives a file a slash, which tells it from a name in the store.
func (p *parse) findSnapshot(name string) string {
	if path := p.findPath(name); strings.Contains(path, "/") || !exists(path) {
		return path
	}
	return "./" + name
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
