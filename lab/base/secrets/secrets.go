// Package secrets keeps passwords and tokens out of the record of a run. A [Set] learns their values where they enter: in
// flags, variables and files. It then finds them wherever they turn up, such as in what a program prints.
package secrets

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Mask takes the place of a secret.
const Mask = "[redacted]"

// Set is safe for concurrent use. Its zero value has no secrets.
type Set struct {
	mu       sync.Mutex
	values   []string // the longest first, because one may contain another
	replacer *strings.Replacer
}

var (
	// common matches what also occurs in ordinary text. Replacing it there would garble a report, and give the secret away.
	common = regexp.MustCompile(`^(?s:.{0,5}|[a-z]{0,9}|\$\{[^}]*\})$`)
	// random matches what looks like a password or a token, whatever it is called.
	random = regexp.MustCompile(`^[^\s/$]*(?:[A-Za-z][0-9]|[0-9][A-Za-z]|[a-z][A-Z])[^\s$]*$`)
)

const shortestRandom = 8

// Add registers a secret, unless it is short or common.
func (s *Set) Add(value string) {
	if common.MatchString(value) || value == Mask {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.values, value) {
		return
	}
	s.values = append(s.values, value)
	slices.SortStableFunc(s.values, func(a, b string) int { return cmp.Compare(len(b), len(a)) })

	var pairs []string
	for _, v := range s.values {
		pairs = append(pairs, v, Mask)
	}
	s.replacer = strings.NewReplacer(pairs...)
}

// addNamed registers a value that is named like a secret, unless it only says where the secret is.
func (s *Set) addNamed(value string) {
	isPlace := strings.HasPrefix(value, "/") && strings.Count(value, "/") > 1 || strings.HasPrefix(value, "./")
	if !isPlace && !strings.HasPrefix(value, "-") {
		s.Add(value)
	}
}

// AddVariable registers the secret in an environment variable.
func (s *Set) AddVariable(name, value string) {
	_, secret := cutArgument("", name+"="+value)
	s.addNamed(secret)
	s.AddText(value)
}

// AddEnvFlag is AddVariable for --env, whose value also counts if it merely looks like a secret.
func (s *Set) AddEnvFlag(name, value string) {
	s.AddVariable(name, value)
	if len(value) >= shortestRandom && random.MatchString(value) && !strings.Contains(value, "://") {
		s.Add(value)
	}
}

// AddArguments registers the secrets in the arguments of a program.
func (s *Set) AddArguments(argv []string) {
	previous := ""
	for _, argument := range argv {
		kept, secret := cutArgument(previous, argument)
		if previous == "--env" {
			s.AddEnvFlag(strings.TrimSuffix(kept, "="), secret)
		} else {
			s.addNamed(secret)
		}
		s.AddText(argument)
		previous = argument
	}
}

// AddText registers the secrets in a configuration file or a shell command.
func (s *Set) AddText(text string) {
	for _, value := range findSettings(text) {
		s.addNamed(text[value.from:value.to])
	}
	for _, m := range urlPassword.FindAllStringSubmatch(text, -1) {
		s.Add(m[1])
	}
}

// Hide replaces the registered secrets in a text.
func (s *Set) Hide(text string) string {
	s.mu.Lock()
	replacer := s.replacer
	s.mu.Unlock()
	if replacer == nil {
		return text
	}
	return replacer.Replace(text)
}

// HideJSON hides the secrets in the strings of a JSON value. A list of strings may be a command, so [HideArgument] applies too.
func (s *Set) HideJSON(data []byte) ([]byte, error) {
	var out bytes.Buffer
	from := jsontext.NewDecoder(bytes.NewBuffer(data))
	to := jsontext.NewEncoder(&out)
	previous := ""
	isChanged := false
	for {
		token, err := from.ReadToken()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}

		text := ""
		if token.Kind() == '"' {
			text = token.String()
			hidden := s.hideString(from, previous, text)
			isChanged = isChanged || hidden != text
			token = jsontext.String(hidden)
		}
		previous = text
		if err := to.WriteToken(token); err != nil {
			return nil, err
		}
	}
	if !isChanged {
		return data, nil
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), nil
}

// hideString is for the string that the decoder has just read. The names in an object stay, because they must be unique.
func (s *Set) hideString(at *jsontext.Decoder, previous, text string) string {
	switch container, count := at.StackIndex(at.StackDepth()); {
	case container == '{' && count%2 == 1:
		return text
	case container == '[':
		return s.Hide(HideArgument(previous, text))
	default:
		return s.Hide(text)
	}
}
