package lab

import (
	"slices"
	"strings"
	"unicode"
)

// Advice is a command for a person to run, or a comment between such commands. In JSON it is the line that String returns.
type Advice struct {
	Place Place
	// Argv is the command with its arguments. It is nil for a comment, and for a line that needs a shell.
	Argv []string
	// Text is that comment or line. Beside Argv, it is what a drill file has instead of the command.
	Text string
	// Act is what a person changes by following it. A record keeps only the line.
	Act Act
}

// Place says where an advised command runs.
type Place int

// The places.
const (
	PlaceNone    Place = iota // it is a comment
	PlaceHost                 // on a host of the cluster
	PlaceHere                 // on the user's machine, as it stands
	PlaceCluster              // on the user's machine, with the flags by which etcdrill has reached the cluster
	PlaceOpen                 // it is an act whose commands are not worded yet. Text is a comment that will lead them
)

// Comment returns advice that is no command.
func Comment(text string) Advice { return Advice{Text: text} }

// Comments returns a list that has no command.
func Comments(texts ...string) (all []Advice) {
	for _, text := range texts {
		all = append(all, Comment(text))
	}
	return all
}

// Propose returns an act for which the member's supervisor words the commands, once the planner has found no harm in it. lead is
// a comment that comes before them. It may be empty.
func Propose(lead string, act Act) Advice { return Advice{Place: PlaceOpen, Text: lead, Act: act} }

// Does returns the advice with the act that a person does by following it.
func (a Advice) Does(verb Verb, object Object, members ...string) Advice {
	a.Act = Act{Verb: verb, Object: object, Members: members}
	return a
}

// Query returns a shell line that only reads, on a host of the cluster. The caller quotes the values in it.
func Query(line string) Advice { return Script(line) }

// OnHost returns a command that runs on a host of the cluster. Only supervisors use it, as with Script and Here.
func OnHost(argv ...string) Advice { return Advice{Place: PlaceHost, Argv: argv} }

// Script is OnHost for a shell line. The caller quotes the values in it.
func Script(line string) Advice { return Advice{Place: PlaceHost, Text: line} }

// Here is Script for the user's machine.
func Here(line string) Advice { return Advice{Place: PlaceHere, Text: line} }

// Etcdrill returns a command of ours. Whoever prints it adds the flags that reach the cluster and log in to it.
func Etcdrill(args ...string) Advice {
	return Advice{Place: PlaceCluster, Argv: []string{"etcdrill"}}.With(args...)
}

// EtcdrillHere returns a command of ours that needs no further flags.
func EtcdrillHere(args ...string) Advice { return Here(Etcdrill(args...).String()) }

// Etcdrill returns a command that names the cluster, even if that is a lab.
func (c *Cluster) Etcdrill(args ...string) Advice {
	if flags := c.Spec.Target().Flags; len(flags) > 0 {
		return Etcdrill(args...).With(flags...)
	}
	return Etcdrill(args...).With("--lab", c.ID)
}

// StepCommand is Etcdrill for a command whose last word is also a step of drills, such as "member", "grow".
func StepCommand(words ...string) Advice { return Etcdrill(words...).InDrills(words[len(words)-1]) }

// InDrills returns the command with the words that a drill file has for it.
func (a Advice) InDrills(text string) Advice {
	a.Text = text
	return a
}

// With returns a command that has Argv with more arguments.
func (a Advice) With(args ...string) Advice {
	a.Argv = slices.Concat(a.Argv, args)
	return a
}

// Equal tells whether both are the same line for the same place.
func (a Advice) Equal(b Advice) bool { return a.Place == b.Place && a.String() == b.String() }

// String returns a line that can be pasted. It has no line breaks, with which a name from a host could begin a command.
func (a Advice) String() string {
	line := a.Text
	switch {
	case a.Place == PlaceNone:
		line = "# " + line
	case a.Place == PlaceOpen:
		line = "# " + strings.TrimSpace(line+" "+a.Act.String())
	case line == "":
		line = Quote(a.Argv)
	}
	return strings.Join(strings.FieldsFunc(line, unicode.IsControl), " ")
}

// MarshalText returns the line.
func (a Advice) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText reads a line of a record, which never gets further flags.
func (a *Advice) UnmarshalText(line []byte) error {
	*a = Script(string(line))
	if text, isComment := strings.CutPrefix(a.Text, "# "); isComment {
		*a = Comment(text)
	}
	return nil
}

// FillAdvice replaces the placeholders in comments and shell lines.
func FillAdvice(templates []Advice, names *strings.Replacer) (filled []Advice) {
	for _, a := range templates {
		a.Text = names.Replace(a.Text)
		filled = append(filled, a)
	}
	return filled
}
