package drills

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/scenarios"
)

// source is a drill file that was found, not yet parsed.
type source struct {
	file   string // for messages
	text   []byte
	origin origin
}

// origin is how a drill was found.
type origin int

const (
	fromCatalogue origin = iota
	fromStdin
	fromFile
	fromFolder
)

func (s source) isOnDisk() bool { return s.origin == fromFile || s.origin == fromFolder }

// Choose finds and parses what was chosen. Every problem of every file is in the error.
func Choose(a *cli.App, c *Choice, args []string) ([]*lab.Drill, error) {
	return chooseChecked(a, c, args, func(*lab.Drill) error { return nil })
}

// chooseChecked is Choose with a further check of each drill that can be read. Its error has the mistakes of all files.
func chooseChecked(a *cli.App, c *Choice, args []string, check func(*lab.Drill) error) ([]*lab.Drill, error) {
	sources, err := c.findSources(a, args)
	if err != nil {
		return nil, err
	}
	var drills []*lab.Drill
	var problems []error
	for _, s := range sources {
		d, err := drill.Parse(s.file, s.text, a.Parts.Catalog, c.set)
		if err == nil {
			err = check(d)
		}
		drills = append(drills, d)
		problems = append(problems, err)
	}
	if err := joinUsage(append(problems, c.checkSelection(sources)...)); err != nil {
		return nil, err
	}
	return drills, nil
}

// joinUsage makes one usage error of those that are not nil.
func joinUsage(problems []error) error {
	if err := errors.Join(problems...); err != nil {
		return exit.Usagef("%s", err)
	}
	return nil
}

// findSources reads the chosen files. Tags filter the folders; without a folder, they choose among the shipped drills.
func (c *Choice) findSources(a *cli.App, args []string) ([]source, error) {
	var sources []source
	hasFolder := false
	for _, name := range args {
		if !isFolder(name) {
			s, err := find(name)
			if err != nil {
				return nil, err
			}
			sources = append(sources, s)
			continue
		}
		found, err := readFolder(a.Err, name)
		if err != nil {
			return nil, err
		}
		sources = append(sources, found...)
		hasFolder = true
	}

	switch {
	case hasFolder:
		return c.filterFolders(a.Parts.Catalog, dropDuplicates(sources))
	case c.all || len(c.Tags) > 0:
		sources = append(sources, c.listShipped()...)
	}
	switch {
	case len(sources) > 0:
		return sources, nil
	case len(c.Tags) > 0:
		return nil, exit.Usagef("no shipped drill has the tag %s%s", strings.Join(c.Tags, " or "), drill.SuggestWord(c.Tags[0], allTags())).
			Advise("`etcdrill list --wide` shows tags")
	}
	return nil, exit.Usagef("which drill? name one or more, or a folder, or give --tag or --all").Advise("`etcdrill list` shows the drills")
}

// dropDuplicates leaves out the files of folders that are also named, or that an earlier folder has.
func dropDuplicates(sources []source) []source {
	isChosen := map[string]bool{}
	for _, s := range sources {
		if s.origin == fromFile {
			isChosen[identifyFile(s.file)] = true
		}
	}
	var unique []source
	for _, s := range sources {
		if s.origin != fromFolder {
			unique = append(unique, s)
		} else if file := identifyFile(s.file); !isChosen[file] {
			isChosen[file] = true
			unique = append(unique, s)
		}
	}
	return unique
}

// filterFolders keeps the drills with one of the tags. It also keeps those with a mistake, which may be in their tags.
func (c *Choice) filterFolders(catalog lab.Catalog, sources []source) ([]source, error) {
	if len(c.Tags) == 0 {
		return sources, nil
	}
	var chosen []source
	var otherTags []string
	anyMatches := false
	for _, s := range sources {
		d, err := s.preview(catalog)
		switch {
		case err != nil || c.hasAnyTag(d.Tags):
			anyMatches = true
			chosen = append(chosen, s)
		case s.origin != fromFolder:
			chosen = append(chosen, s)
		default:
			otherTags = append(otherTags, d.Tags...)
		}
	}
	if !anyMatches {
		return nil, exit.Usagef("no drill in the folder has the tag %s%s", strings.Join(c.Tags, " or "), drill.SuggestWord(c.Tags[0], otherTags))
	}
	return chosen, nil
}

func (c *Choice) hasAnyTag(tags []string) bool {
	return slices.ContainsFunc(c.Tags, func(wanted string) bool {
		return slices.ContainsFunc(tags, func(tag string) bool { return strings.EqualFold(tag, strings.TrimSpace(wanted)) })
	})
}

// listShipped leaves out drills that need something from outside, unless a tag asks for them or --set may provide it.
func (c *Choice) listShipped() []source {
	var sources []source
	for _, f := range scenarios.All() {
		tags := readTags(f.Source)
		if slices.Contains(tags, "damage") && !c.hasAnyTag([]string{"damage"}) {
			continue
		}
		canRun := len(c.set) > 0 || !f.NeedsOutside()
		if c.hasAnyTag(tags) || c.all && canRun {
			sources = append(sources, source{file: f.Path, text: f.Source})
		}
	}
	return sources
}

// checkSelection finds what is wrong with the drills together.
func (c *Choice) checkSelection(sources []source) []error {
	var problems []error
	variables := listVariables(sources)
	for _, name := range slices.Sorted(maps.Keys(c.set)) {
		if !slices.Contains(variables, name) {
			suggestion := drill.SuggestWord(name, variables)
			problems = append(problems, fmt.Errorf("--set %s: no drill that was chosen has a variable of that name%s", name, suggestion))
		}
	}

	fileOf := map[string]string{}
	for _, s := range sources {
		if s.origin != fromFolder {
			continue
		}
		o, _ := s.readOutline() // The parser reports what is wrong with the file.
		if other, isTaken := fileOf[o.name]; isTaken && o.name != "" {
			problems = append(problems, fmt.Errorf("%s and %s are both named %q. Rename one, because results go by name", other, s.file, o.name))
		}
		fileOf[o.name] = s.file
	}
	return problems
}

func listVariables(sources []source) []string {
	var variables []string
	for _, s := range sources {
		variables = append(variables, drill.ListVariables(s.text)...)
	}
	return variables
}
