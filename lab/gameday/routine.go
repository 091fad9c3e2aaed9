package gameday

import (
	"path"
	"regexp"
	"strings"
)

// routine has the kinds of keys that clients deleted before the disaster: by directory, the stems of their names.
type routine map[string]map[string]bool

var (
	leadingWords = regexp.MustCompile(`^(\pL+[-_:.|#])*`)
	numberedWord = regexp.MustCompile(`^\pL+\d+$`)
)

const digits = "0123456789"

// splitKind leaves out what tells keys of one kind apart: "app/job-17" has the directory "app/" and the stem "job-".
func splitKind(key string) (dir, stem string) {
	dir, name := path.Split(key)
	stem = leadingWords.FindString(name)
	switch {
	case numberedWord.MatchString(name[len(stem):]):
		return dir, strings.TrimRight(name, digits)
	case isTop(dir) && stem == "" && !strings.ContainsAny(name, digits):
		return dir, name // nothing relates it to another key
	}
	return dir, stem
}

func isTop(dir string) bool { return dir == "" || dir == "/" }

func findRoutine(earlier, later baseline) routine {
	r := routine{}
	for key, was := range earlier {
		if _, stays := later[key]; stays || was.leased {
			continue
		}
		dir, stem := splitKind(key)
		if r[dir] == nil {
			r[dir] = map[string]bool{}
		}
		r[dir][stem] = true
	}
	return r
}

// covers tells whether clients delete such keys. Many stems in one directory show that its names follow no pattern.
func (r routine) covers(key string) bool {
	const many = 3
	dir, stem := splitKind(key)
	return r[dir][stem] || !isTop(dir) && len(r[dir]) >= many
}
