// Package scenarios holds the drills that come with etcdrill, one YAML file per
// drill, in one folder per group. They are part of the binary.
package scenarios

import (
	"embed"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

//go:embed */*.yaml
var files embed.FS

// File is a drill file that comes with etcdrill.
type File struct {
	Name   string   // the drill's name, which is the file's
	Also   []string // names of drills of earlier releases that are this one now; see Find
	Group  string   // its folder
	Path   string   // such as "quorum/leader-kill.yaml"
	Source []byte
}

// aliases are the drills of earlier releases that are now others, with these values for their
// variables.
var aliases = []struct {
	name, drill string
	values      map[string]string
}{
	{"overload-hot-key", "overload", map[string]string{"KIND": "hot-key", "CLIENTS": "100", "SIZE": "64"}},
	{"overload-large-values", "overload", map[string]string{"CLIENTS": "16", "SIZE": "512KiB"}},
	{"overload-many-clients", "overload", nil},
	{"overload-watchers", "overload", map[string]string{"KIND": "watchers", "CLIENTS": "1000"}},
}

// All lists the shipped drills by group and name.
func All() []File {
	paths, err := fs.Glob(files, "*/*.yaml") // sorted
	if err != nil {
		panic(err) // the pattern above is wrong
	}
	var out []File
	for _, p := range paths {
		src, err := files.ReadFile(p)
		if err != nil {
			panic(err) // embedded, so it is there
		}
		f := File{Name: strings.TrimSuffix(path.Base(p), ".yaml"), Group: path.Dir(p), Path: p, Source: src}
		for _, a := range aliases {
			if a.drill == f.Name {
				f.Also = append(f.Also, a.name)
			}
		}
		out = append(out, f)
	}
	return out
}

// Find returns the shipped drill of that name. If the name is one of an earlier release, the
// drill has that name, and does what it did then unless its variables are set.
func Find(name string) (File, error) {
	for _, f := range All() {
		if f.Name == name {
			return f, nil
		}
		if slices.Contains(f.Also, name) {
			return f.as(name), nil
		}
	}
	return File{}, fmt.Errorf("no shipped drill is named %q: %w", name, fs.ErrNotExist)
}

// as gives a drill another name, and its variables the defaults that belong to it.
func (f File) as(name string) File {
	text := strings.Replace(string(f.Source), "\nname: "+f.Name+"\n", "\nname: "+name+"\n", 1)
	for _, a := range aliases {
		for variable, value := range a.values {
			if a.name == name {
				text = regexp.MustCompile(`\$\{var:`+variable+`:-[^}]*\}`).ReplaceAllLiteralString(text, "${var:"+variable+":-"+value+"}")
			}
		}
	}
	f.Name, f.Source = name, []byte(text)
	return f
}

var outside = regexp.MustCompile(`\$\{var:(\w+\}|ETCD_3\d:-)|\badopt:`)

// NeedsOutside tells whether a drill needs something that it doesn't make: a variable without a
// default, or a cluster that exists.
func (f File) NeedsOutside() bool { return outside.Match(f.Source) }
