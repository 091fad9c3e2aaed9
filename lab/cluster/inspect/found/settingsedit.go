package found

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// The edits in this file only guess at the syntax of units and scripts. Each one is a candidate, and counts only if the files
// then evaluate to the wanted value, with all other settings unchanged.

// With returns the files with other settings, each changed where it is kept. An empty value removes a setting.
func (f StartFiles) With(values map[string]string) (StartFiles, error) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		edited, err := f.withSetting(key, values[key])
		if err != nil {
			return f, err
		}
		f = edited
	}
	return f, nil
}

// ListChanged lists the files whose text is another one than before.
func (f StartFiles) ListChanged(before StartFiles) (changed []StartFile) {
	for _, file := range f.Files {
		if old := before.Find(file.Path); old == nil || old.Text != file.Text {
			changed = append(changed, file)
		}
	}
	return changed
}

func (f StartFiles) withSetting(key, value string) (StartFiles, error) {
	before, err := f.Evaluate()
	if err != nil {
		return f, fmt.Errorf("etcdrill can't follow how %s start etcd: %w", f.listPaths(), err)
	}
	if settings.SameValue(key, before.All[key], value) {
		return f, nil
	}

	for _, candidate := range f.listCandidates(before, key, value) {
		after, err := candidate.Evaluate()
		touchesFixed := slices.ContainsFunc(candidate.ListChanged(f), func(file StartFile) bool { return file.IsFixed })
		if err == nil && !touchesFixed && hasOnlyChange(before.All, after.All, key, value) {
			return candidate, nil
		}
	}
	return f, fmt.Errorf("etcdrill can't change %s in %s: the file that sets it is read-only or generated, or its syntax is too complex",
		settings.FlagOf(key), f.listPaths())
}

func (f StartFiles) listPaths() string {
	var paths []string
	for _, file := range f.Files {
		if !strings.Contains(file.Path, "etcdrill-") { // Our own drop-in has no settings.
			paths = append(paths, file.Path)
		}
	}
	return lab.JoinAll(paths)
}

func hasOnlyChange(before, after map[string]string, key, value string) bool {
	others := settings.ListChanges(before, after)
	delete(others, key)
	if key == "auto-compaction-retention" {
		delete(others, "auto-compaction-mode") // It has a default only beside a retention.
	}
	return len(others) == 0 && settings.SameValue(key, after[key], value)
}

// listCandidates lists possible edits, and first those that the owner would expect.
func (f StartFiles) listCandidates(now settings.Start, key, value string) (candidates []StartFiles) {
	if config := f.Find(now.Config); config != nil {
		if text, err := settings.EditConfigFile(config.Text, key, value); err == nil {
			candidates = append(candidates, f.withText(config.Path, text))
		}
		return candidates
	}

	flag := settings.FlagOf(key)
	patterns := []*regexp.Regexp{flagPattern(key), variablePattern(settings.VariableOf(flag))}
	if value == "" {
		return []StartFiles{f.withoutMatches(patterns)}
	}
	value = settings.FlagValue(key, value)
	if strings.ContainsAny(value, "\"'\\$%`\r\n") { // They mean different things in each kind of file.
		return nil
	}

	for _, pattern := range patterns {
		for _, place := range f.findPlaces(pattern) {
			if match := onlyVariable.FindStringSubmatch(place.value()); match != nil {
				for _, assignment := range f.findPlaces(variablePattern(match[1])) {
					candidates = append(candidates, f.withText(assignment.file.Path, assignment.replace(value)))
				}
			}
			candidates = append(candidates, f.withText(place.file.Path, place.replace(value)))
		}
	}
	if now.All[key] != "" && len(candidates) > 0 { // etcd refuses a flag beside its variable.
		return candidates
	}
	return append(candidates, f.listAdditions(now, flag, quoteValue(value))...)
}

// listAdditions lists the places for a setting that no file has yet.
func (f StartFiles) listAdditions(now settings.Start, flag, value string) (candidates []StartFiles) {
	assignment := settings.VariableOf(flag) + "=" + value
	for _, file := range slices.Backward(f.Files) {
		isList := file.Kind == EnvironmentFile || file.Kind == SourcedFile
		if !isList || !serverVariable.MatchString(file.Text) {
			continue
		}
		line := assignment
		if file.Kind == SourcedFile && strings.Contains(file.Text, "export ETCD_") {
			line = "export " + line
		}
		candidates = append(candidates, f.withText(file.Path, appendLine(file.Text, line)))
	}

	var flags []place
	for _, key := range slices.Sorted(maps.Keys(now.All)) {
		flags = append(flags, f.findPlaces(flagPattern(key))...)
	}
	slices.SortStableFunc(flags, func(a, b place) int { return b.end - a.end })
	for _, last := range flags {
		candidates = append(candidates, f.withText(last.file.Path, last.insertAfter("--"+flag+"="+value)))
	}

	for _, file := range slices.Backward(f.Files) {
		if file.Kind == UnitFile && strings.Contains(file.Text, "ETCD_") {
			text := strings.Replace(file.Text, "[Service]\n", "[Service]\nEnvironment="+assignment+"\n", 1)
			candidates = append(candidates, f.withText(file.Path, text))
		}
		if lines := exportLine.FindAllStringIndex(file.Text, -1); file.Kind == StartScript && lines != nil {
			at := lines[0][0]
			candidates = append(candidates, f.withText(file.Path, file.Text[:at]+"export "+assignment+"\n"+file.Text[at:]))
		}
	}
	return candidates
}

func appendLine(text, line string) string {
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text + line + "\n"
}

func (f StartFiles) withText(file, text string) StartFiles {
	f = f.Clone()
	f.Find(file).Text = text
	return f
}

// withoutMatches removes all of them, because otherwise one that was overridden would count.
func (f StartFiles) withoutMatches(patterns []*regexp.Regexp) StartFiles {
	for _, pattern := range patterns {
		for places := f.findPlaces(pattern); len(places) > 0; places = f.findPlaces(pattern) {
			f = f.withText(places[0].file.Path, places[0].remove())
		}
	}
	return f
}

const (
	valuePattern = `"[^"]*"|'[^']*'|[^\s"';\\]*`
	blankPattern = `(?:[ \t]|\\\r?\n)+`
)

var (
	onlyVariable   = regexp.MustCompile(`^"?\$\{?(\w+)\}?"?$`)
	serverVariable = regexp.MustCompile(`\bETCD_(NAME|DATA_DIR|LISTEN_|INITIAL_|ADVERTISE_)`)
	exportLine     = regexp.MustCompile(`(?m)^export ETCD_`)
	needsNoQuotes  = regexp.MustCompile(`^[\w.,:/=@+\[\]-]*$`)
	trailingBlanks = regexp.MustCompile(`(` + blankPattern + `)$`)
	emptiedLine    = regexp.MustCompile(`^\s*(export|Environment=)?\s*$`)
)

// flagPattern matches a flag. Like variablePattern, it has three groups: the name, the separator and the value.
func flagPattern(key string) *regexp.Regexp {
	separator := "=|" + blankPattern
	if settings.IsSwitch(settings.FlagOf(key)) {
		separator = "="
	}
	flag := regexp.QuoteMeta(settings.FlagOf(key))
	return regexp.MustCompile(`(?:^|[\s"'=])(--?` + flag + `)(?:(` + separator + `)(` + valuePattern + `))?`)
}

func variablePattern(name string) *regexp.Regexp {
	return regexp.MustCompile(`\b(` + regexp.QuoteMeta(name) + `)([ \t]*=)(` + valuePattern + `)`)
}

func quoteValue(value string) string {
	if needsNoQuotes.MatchString(value) {
		return value
	}
	return `"` + value + `"`
}

// place is a flag or an assignment in a file. Its fields are offsets in the text.
type place struct {
	file                   StartFile
	start, valueStart, end int
	hasValue               bool
}

// findPlaces lists the matches outside of comments. The last one comes first, because it usually counts.
func (f StartFiles) findPlaces(pattern *regexp.Regexp) (places []place) {
	for _, file := range f.Files {
		for _, match := range pattern.FindAllStringSubmatchIndex(file.Text, -1) {
			p := place{file: file, start: match[2], valueStart: match[6], end: match[1], hasValue: match[6] >= 0}
			isLongerName := !p.hasValue && strings.IndexAny(file.Text[p.end:]+" ", " \t\r\n\"';\\") > 0
			isComment := commentLine.MatchString(file.Text[p.lineStart():p.start])
			if !isLongerName && !isComment && file.Kind != ConfigFile {
				places = append(places, p)
			}
		}
	}
	slices.Reverse(places)
	return places
}

func (p place) lineStart() int { return strings.LastIndex(p.file.Text[:p.start], "\n") + 1 }

func (p place) value() string {
	if !p.hasValue {
		return ""
	}
	return p.file.Text[p.valueStart:p.end]
}

// replace returns the file's text with another value, in the same quotes.
func (p place) replace(value string) string {
	text := p.file.Text
	if !p.hasValue {
		return text[:p.end] + "=" + quoteValue(value) + text[p.end:]
	}
	if old := p.value(); strings.IndexAny(old, `"'`) == 0 {
		return text[:p.valueStart] + old[:1] + value + old[:1] + text[p.end:]
	}
	return text[:p.valueStart] + quoteValue(value) + text[p.end:]
}

// withQuotes widens the place to the quotes around it, if they hold nothing else.
func (p place) withQuotes() place {
	for _, quote := range []string{`"`, `'`} {
		if strings.HasSuffix(p.file.Text[:p.start], quote) && strings.HasPrefix(p.file.Text[p.end:], quote) {
			p.start--
			p.end++
		}
	}
	return p
}

// insertAfter returns the file's text with another flag, which gets its own line if this one has.
func (p place) insertAfter(flag string) string {
	p = p.withQuotes()
	separator := trailingBlanks.FindString(p.file.Text[:p.start])
	if separator == "" {
		separator = " "
	}
	return p.file.Text[:p.end] + separator + flag + p.file.Text[p.end:]
}

// remove returns the file's text without the place, and without its line if that has nothing else.
func (p place) remove() string {
	p = p.withQuotes()
	text := p.file.Text
	before := text[:p.lineStart()]
	restOfLine, after, _ := strings.Cut(text[p.end:], "\n")
	isContinuation := strings.HasSuffix(strings.TrimRight(before, "\r\n"), `\`)
	if !isContinuation && emptiedLine.MatchString(text[p.lineStart():p.start]+restOfLine) {
		return before + after
	}
	return trailingBlanks.ReplaceAllString(text[:p.start], "") + text[p.end:]
}
