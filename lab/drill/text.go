package drill

import (
	"regexp"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// typed are signs that web pages, chats and word processors put where YAML has plain ones.
var typed = []struct {
	found *regexp.Regexp
	plain string
}{
	{regexp.MustCompile("(?m)^[ \t]*(```|~~~).*$"), ""},
	{regexp.MustCompile("[\u200b\u2060\ufeff]"), ""},
	{regexp.MustCompile(`(?m)^(\pZ*)[–—−•‣·*](\pZ)`), "$1-$2"},
	{regexp.MustCompile(`(?m)^([\pZ-]*[A-Za-z_-]+)：\pZ*`), "$1: "},
	{regexp.MustCompile(`(?m)^([\pZ-]*[A-Za-z_-]+:)\pZ`), "$1 "},
	{regexp.MustCompile(`([-:,{\[]\pZ*)[“”„]([^“”„"\n]*)[“”]`), `$1"$2"`},
	{regexp.MustCompile(`([-:,{\[]\pZ*)[‘’‚]([^‘’‚'\n]*)[‘’]`), `$1'$2'`},
}

var indentation = regexp.MustCompile(`(?m)^[\pZ-]+`)

// ReadForgiving reads a file that people write. If it can't be read as it is, signs that only look
// like those of YAML are replaced first: no-break spaces, dashes, bullets, curly quotes, and the fence
// of a code block. In a file that can be read they are meant, in a title for example.
func ReadForgiving[T any](src []byte, read func(src []byte) (T, error)) (T, error) {
	v, err := read(src)
	if err == nil || len(src) > lab.MaxYAML {
		return v, err
	}
	text := lab.DecodeText(src)
	if plain := straighten(text); plain != text {
		return read([]byte(plain))
	}
	return v, err
}

func straighten(text string) string {
	for _, t := range typed {
		text = t.found.ReplaceAllString(text, t.plain)
	}
	return indentation.ReplaceAllStringFunc(text, func(line string) string {
		return strings.Map(func(r rune) rune {
			if r == '-' {
				return r
			}
			return ' '
		}, line)
	})
}

// explanations say in plain words why a line is no YAML.
var explanations = []struct {
	line *regexp.Regexp
	says string
}{
	{regexp.MustCompile(`^ *\t`), "the line starts with a tab. YAML is indented with spaces only"},
	{regexp.MustCompile(`^ *-[A-Za-z]`), "a space is missing after the dash"},
	{regexp.MustCompile(`^[ -]*[A-Za-z-]+:[^ /]`), "a space is missing after the colon"},
	{regexp.MustCompile(`^[ -]*[A-Za-z-]+: +[^ "'\[{].*: `), "the text has a colon in it. Put the text in quotes"},
	{regexp.MustCompile("^[ -]*[A-Za-z-]+: +[%@`]"), "the text begins with a character that YAML reserves. Put the text in quotes"},
	{regexp.MustCompile(`^[ -]*[A-Za-z-]+: +(\[.*\]|\{.*\}|".*"|'.*') *[^ #]`), "there is more text after the end of the value. Put all of it in quotes"},
}

// explainYAML says why a line is no YAML. Without an explanation it is what the parser said.
func explainYAML(line, said string) string {
	for _, e := range explanations {
		if e.line.MatchString(line) {
			return e.says
		}
	}
	if strings.Contains(said, "not allowed in this context") || strings.Contains(said, "unexpected key name") {
		return said + ". Compare its indentation with the lines around it"
	}
	return said
}
