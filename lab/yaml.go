package lab

import (
	"bytes"
	"fmt"

	"github.com/goccy/go-yaml"
)

// Limits of YAML, far above what people write and programs need. A parser may need a thousand times the
// memory of a text that is beyond them, so nothing is parsed before [CheckYAML] has seen it.
const (
	MaxYAML      = 1 << 20  // bytes of a drill file, an inventory or a configuration file
	MaxManifest  = 3 << 20  // bytes of an object of Kubernetes, which is what an API server takes
	MaxManifests = 16 << 20 // bytes of a file with such objects
	MaxYAMLDepth = 100      // lists and maps inside of each other
	MaxYAMLKeys  = 2000     // keys of a map: the parser copies all of them for each one

	maxYAMLDocuments = 100      // in one text: the parser copies all of them for each one
	maxYAMLAliased   = 100_000  // values that aliases stand for
	maxYAMLPaths     = 64 << 20 // bytes of the paths to all values: the parser keeps them
)

// YAMLError says which limit a text is beyond, and where.
type YAMLError struct {
	Line, Column int // counted from 1
	What         string
}

func (e *YAMLError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.What) }

// CheckYAML refuses a text that is beyond the limits, with a *[YAMLError]. most is the limit of its
// bytes. It costs no more than one look at each byte. Whether the text is valid is left to the parser.
func CheckYAML(text []byte, most int) error {
	if len(text) > most {
		return &YAMLError{Line: 1, Column: 1, What: TooLarge(most)}
	}
	m := yamlMeter{text: text, line: 1, inText: -1, anchors: map[string]int{}}
	for m.at < len(text) && m.err == nil {
		m.readLine()
	}
	if m.err != nil {
		return m.err
	}
	return nil
}

// TooLarge says that something has more bytes than it may have.
func TooLarge(most int) string {
	return fmt.Sprintf("too large: expected at most %s", Bytes(most))
}

// DecodeYAML reads a configuration file or a manifest that is within the limits.
func DecodeYAML(text []byte, v any, options ...yaml.DecodeOption) error {
	if err := CheckYAML(text, MaxManifest); err != nil {
		return err
	}
	return yaml.UnmarshalWithOptions(text, v, options...)
}

// yamlMeter follows the structure of a YAML text closely enough to know what it costs a parser. What is
// no valid YAML may be measured wrong: parsers refuse that early.
type yamlMeter struct {
	text      []byte
	at        int
	line      int
	begin     int              // of the line
	inText    int              // column of the collection whose value continues as long as lines are indented more; -1: none
	open      []yamlCollection // the outermost first
	anchors   map[string]int   // number of values that an alias stands for
	anchor    string           // names the next value
	documents int
	aliased   int
	paths     int
	err       *YAMLError
}

// yamlCollection is a list or a map.
type yamlCollection struct {
	column int // that its items begin in, counted from 0; -1: in brackets
	list   bool
	path   int // length of the path that leads to it
	key    int // length of the key that was read last
	keys   int // of a map without brackets
	values int
	anchor string
}

func (m *yamlMeter) refuse(what string) {
	if m.err == nil {
		m.err = &YAMLError{Line: m.line, Column: m.at - m.begin + 1, What: what}
		m.at = len(m.text)
	}
}

// peek is the byte so far ahead, a line end behind the text.
func (m *yamlMeter) peek(ahead int) byte {
	if m.at+ahead >= len(m.text) {
		return '\n'
	}
	return m.text[m.at+ahead]
}

func isYAMLBreak(c byte) bool { return c == '\n' || c == '\r' }

func isYAMLSpace(c byte) bool { return c == ' ' || c == '\t' || isYAMLBreak(c) }

// next goes one byte ahead.
func (m *yamlMeter) next() {
	if c := m.peek(0); c == '\n' || c == '\r' && m.peek(1) != '\n' {
		m.line, m.begin = m.line+1, m.at+1
	}
	m.at++
}

func (m *yamlMeter) skipLine() {
	for m.at < len(m.text) && !isYAMLBreak(m.text[m.at]) {
		m.at++
	}
	m.next()
}

func (m *yamlMeter) skipSpaces() {
	for c := m.peek(0); c == ' ' || c == '\t'; c = m.peek(0) {
		m.at++
	}
}

// skipWord returns a word such as an anchor, without the sign before it.
func (m *yamlMeter) skipWord() string {
	begin := m.at
	for c := m.peek(0); !isYAMLSpace(c) && bytes.IndexByte([]byte("[]{},"), c) < 0; c = m.peek(0) {
		m.at++
	}
	return string(m.text[min(begin+1, m.at):m.at])
}

func (m *yamlMeter) skipQuoted() {
	quote := m.peek(0)
	for m.next(); m.at < len(m.text); m.next() {
		switch c := m.text[m.at]; {
		case c == '\\' && quote == '"':
			m.next()
		case c == quote && quote == '\'' && m.peek(1) == quote:
			m.next()
		case c == quote:
			m.next()
			return
		}
	}
}

// add counts a value that stands for so many.
func (m *yamlMeter) add(values int) {
	if n := len(m.open); n > 0 {
		m.open[n-1].values += values
	}
	if m.anchor != "" {
		m.anchors[m.anchor], m.anchor = values, ""
	}
	if m.paths += m.path(); m.paths > maxYAMLPaths {
		m.refuse("too many values below long keys: expected at most " + Bytes(maxYAMLPaths).String() + " for the paths to all values")
	}
}

// readAlias reads an alias.
func (m *yamlMeter) readAlias() {
	values := m.anchors[m.skipWord()]
	m.add(values)
	if m.aliased += values; m.aliased > maxYAMLAliased {
		m.refuse(fmt.Sprintf("its aliases expand too far: expected at most %d values", maxYAMLAliased))
	}
}

// path is the length of the path of a value that is read now.
func (m *yamlMeter) path() int {
	if n := len(m.open); n > 0 {
		return m.open[n-1].path + m.open[n-1].key + 1
	}
	return 1
}

func (m *yamlMeter) push(column int, list bool) {
	if len(m.open) == MaxYAMLDepth {
		m.refuse(fmt.Sprintf("too deep: expected at most %d nested lists and maps", MaxYAMLDepth))
		return
	}
	m.open = append(m.open, yamlCollection{column: column, list: list, path: m.path(), anchor: m.anchor})
	m.anchor = ""
	m.add(1)
}

func (m *yamlMeter) pop() {
	n := len(m.open) - 1
	c := m.open[n]
	m.open = m.open[:n]
	if n > 0 {
		m.open[n-1].values += c.values
	}
	if c.anchor != "" {
		m.anchors[c.anchor] = c.values
	}
}

// enter goes to the collection whose items begin in a column.
func (m *yamlMeter) enter(column int, list bool) {
	for n := len(m.open); n > 0; n = len(m.open) {
		last := m.open[n-1]
		if last.column < column || last.column == column && (last.list == list || list) {
			break
		}
		m.pop()
	}
	if n := len(m.open); n == 0 || m.open[n-1].column != column || m.open[n-1].list != list {
		m.push(column, list)
	}
}

// readLine reads a line that isn't inside of brackets or quotes.
func (m *yamlMeter) readLine() {
	for m.peek(0) == ' ' {
		m.at++
	}
	column := m.at - m.begin
	switch c := m.peek(0); {
	case isYAMLBreak(c):
		m.next()
		return
	case c == '#', m.inText >= 0 && column > m.inText:
		m.skipLine()
		return
	case column == 0 && isYAMLSpace(m.peek(3)) && (bytes.HasPrefix(m.text[m.at:], []byte("---")) || bytes.HasPrefix(m.text[m.at:], []byte("..."))):
		for len(m.open) > 0 {
			m.pop()
		}
		if m.documents++; m.documents > maxYAMLDocuments {
			m.refuse(fmt.Sprintf("too many documents: expected at most %d", maxYAMLDocuments))
			return
		}
		m.at += 3
		m.skipSpaces()
	}
	m.inText = -1
	m.readItem()
}

// readItem reads what is left of a line: the signs of lists, keys, and a value.
func (m *yamlMeter) readItem() {
	for m.err == nil {
		m.skipSpaces()
		column, begin := m.at-m.begin, m.at
		for m.peek(0) == '&' || m.peek(0) == '!' {
			if sign, word := m.peek(0), m.skipWord(); sign == '&' {
				m.anchor = word
			}
			m.skipSpaces()
		}
		switch c := m.peek(0); {
		case isYAMLBreak(c), c == '#':
			m.skipLine()
			return
		case (c == '-' || c == '?' || c == ':') && isYAMLSpace(m.peek(1)):
			m.enter(column, c == '-')
			m.at++
			continue
		case c == '|' || c == '>':
			m.endValue()
			return
		case c == '[' || c == '{':
			m.readBrackets()
		case c == '"' || c == '\'':
			m.skipQuoted()
		case c == '*':
			m.readAlias()
		default:
			for c := m.peek(0); !isYAMLBreak(c) && !(c == ':' && isYAMLSpace(m.peek(1))) && !(c == '#' && isYAMLSpace(m.text[m.at-1])); c = m.peek(0) {
				m.at++
			}
		}
		length := m.at - begin
		m.skipSpaces()
		if m.peek(0) != ':' || !isYAMLSpace(m.peek(1)) {
			m.endValue()
			return
		}
		m.enter(column, false)
		if n := len(m.open); n > 0 {
			m.open[n-1].key = length
			if m.open[n-1].keys++; m.open[n-1].keys > MaxYAMLKeys {
				m.refuse(fmt.Sprintf("too many keys: expected at most %d in one map", MaxYAMLKeys))
			}
		}
		m.at++
	}
}

// endValue counts a single value. The lines below that are indented more belong to it.
func (m *yamlMeter) endValue() {
	m.add(1)
	if n := len(m.open); n > 0 {
		m.inText = m.open[n-1].column
	}
	m.skipLine()
}

// readBrackets reads a list or a map in brackets, with all that is in it.
func (m *yamlMeter) readBrackets() {
	outside := len(m.open)
	begin := -1 // of a value; -1: none has begun
	for m.at < len(m.text) {
		c := m.text[m.at]
		switch {
		case c == '[' || c == '{':
			m.push(-1, c == '[')
			begin = -1
		case c == ']' || c == '}':
			if m.pop(); len(m.open) == outside {
				m.next()
				return
			}
		case c == ',':
			begin = -1
		case c == ':' && begin >= 0:
			m.open[len(m.open)-1].key = m.at - begin
			begin = -1
		case c == '#' && isYAMLSpace(m.text[m.at-1]):
			m.skipLine()
			continue
		case begin >= 0 || isYAMLSpace(c):
		case c == '&':
			m.anchor = m.skipWord()
			continue
		case c == '*':
			m.readAlias()
			begin = m.at
			continue
		default:
			begin = m.at
			m.add(1)
			if c == '"' || c == '\'' {
				m.skipQuoted()
				continue
			}
		}
		m.next()
	}
}
