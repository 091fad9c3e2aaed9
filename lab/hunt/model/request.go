package model

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Verb is what a request does.
type Verb string

// The verbs. The last five are the comparisons of a transaction.
const (
	Put     Verb = "put"
	Get     Verb = "get"
	Delete  Verb = "del"
	Txn     Verb = "txn"
	Compact Verb = "compact"
	Watch   Verb = "watch"
	Await   Verb = "await" // waits until all watches have their events
	Via     Verb = "via"   // sends the next requests to another member

	Grant  Verb = "grant"
	Renew  Verb = "renew"
	Revoke Verb = "revoke"
	TTL    Verb = "ttl"
	Leases Verb = "leases"
	Expire Verb = "expire" // waits until the short lease has expired

	UserAdd    Verb = "user-add"
	UserDelete Verb = "user-delete"
	UserGet    Verb = "user-get"
	RoleAdd    Verb = "role-add"
	RoleDelete Verb = "role-delete"
	Assign     Verb = "assign"
	Unassign   Verb = "unassign"
	Permit     Verb = "permit"
	Forbid     Verb = "forbid"
	AuthOn     Verb = "auth-on"
	AuthOff    Verb = "auth-off"

	IfValue   Verb = "value"
	IfVersion Verb = "version"
	IfCreated Verb = "created"
	IfChanged Verb = "changed"
	IfLease   Verb = "lease"
)

// grammar lists what may follow a verb. "!" marks what is required.
func (v Verb) grammar() (words []string, known bool) {
	text, known := map[Verb]string{
		Put:        "!KEY value lease prev keep-value keep-lease as",
		Delete:     "!RANGE prev as",
		Txn:        "if then else as",
		Get:        "!RANGE rev limit sort descend keys-only count-only serializable min-changed max-changed min-created max-created as",
		Compact:    "!rev physical as",
		Watch:      "!RANGE rev prev no-put no-delete as",
		Await:      "",
		Via:        "member",
		Grant:      "!lease short",
		Renew:      "!lease",
		Revoke:     "!lease as",
		TTL:        "!lease",
		Leases:     "",
		Expire:     "",
		UserAdd:    "!user as",
		UserDelete: "!user as",
		UserGet:    "!user",
		RoleAdd:    "!role as",
		RoleDelete: "!role as",
		AuthOn:     "",
		AuthOff:    "",
		Assign:     "!user !role as",
		Unassign:   "!user !role as",
		Permit:     "!RANGE !role !may as",
		Forbid:     "!RANGE !role as",
		IfValue:    "!RANGE !is value",
		IfVersion:  "!RANGE !is version",
		IfCreated:  "!RANGE !is rev",
		IfChanged:  "!RANGE !is rev",
		IfLease:    "!RANGE !is lease",
	}[v]
	return strings.Fields(text), known
}

// Keys are all keys that requests use. Few keys make requests collide.
const Keys = "abcdefgh"

// Unbounded is how etcd spells the open side of a range.
const Unbounded = "\x00"

// Range is the keys from Key up to End, which is left out. Without End it is one key.
type Range struct{ Key, End string }

// Has tells whether a key is in the range.
func (r Range) Has(key string) bool {
	if key == r.Key || r.End == "" {
		return key == r.Key
	}
	return key > r.Key && (r.End == Unbounded || key < r.End)
}

// String is a, a..c, a.. or just the two dots.
func (r Range) String() string {
	if r.End == "" {
		return r.Key
	}
	return strings.ReplaceAll(r.Key+".."+r.End, Unbounded, "")
}

// Revision is relative to the state, so that a request keeps its meaning if earlier ones are left out.
type Revision struct {
	Base   string // Now, Compacted, a key for its last change, or empty for an absolute revision
	Offset int64
}

// Bases of revisions.
const (
	Now       = "now"
	Compacted = "compacted"
)

func (r Revision) String() string {
	switch {
	case r.Base == "":
		return strconv.FormatInt(r.Offset, 10)
	case r.Offset == 0:
		return r.Base
	}
	return fmt.Sprintf("%s%+d", r.Base, r.Offset)
}

// Request is one call of etcd's API, an operation of a transaction, or a comparison.
type Request struct {
	Verb Verb
	Range
	Value, Sort, Is, User, Role, May string
	As                               string // user who sends it; empty: root
	Lease, Limit, Version, Member    int64

	Revision, MinChanged, MaxChanged, MinCreated, MaxCreated Revision

	Prev, KeepValue, KeepLease, Descend, KeysOnly, CountOnly, Serializable, Physical, NoPut, NoDelete, Short bool

	If, Then, Else []Request
}

// option is a field of a request with its name in the text.
type option struct {
	name  string
	field any    // *bool, *int64, *string, *Revision or *[]Request
	oneOf string // the values of a string, or the verbs of a list; empty: any
}

func (r *Request) options() []option {
	const operations = "put get del txn"
	return []option{
		{"user", &r.User, ""},
		{"role", &r.Role, ""},
		{"may", &r.May, "read write both"},
		{"is", &r.Is, "equal unequal less greater"},
		{"value", &r.Value, ""},
		{"lease", &r.Lease, ""},
		{"version", &r.Version, ""},
		{"member", &r.Member, ""},
		{"rev", &r.Revision, ""},
		{"limit", &r.Limit, ""},
		{"sort", &r.Sort, "key value version created changed"},
		{"descend", &r.Descend, ""},
		{"min-changed", &r.MinChanged, ""},
		{"max-changed", &r.MaxChanged, ""},
		{"min-created", &r.MinCreated, ""},
		{"max-created", &r.MaxCreated, ""},
		{"prev", &r.Prev, ""},
		{"keep-value", &r.KeepValue, ""},
		{"keep-lease", &r.KeepLease, ""},
		{"keys-only", &r.KeysOnly, ""},
		{"count-only", &r.CountOnly, ""},
		{"serializable", &r.Serializable, ""},
		{"physical", &r.Physical, ""},
		{"no-put", &r.NoPut, ""},
		{"no-delete", &r.NoDelete, ""},
		{"short", &r.Short, ""},
		{"as", &r.As, ""},
		{"if", &r.If, "value version created changed lease"},
		{"then", &r.Then, operations},
		{"else", &r.Else, operations},
	}
}

// words is the option as text, or nothing if it isn't set.
func (o option) words() (out []string) {
	switch v := o.field.(type) {
	case *bool:
		if *v {
			out = append(out, o.name)
		}
	case *int64:
		if *v != 0 {
			out = append(out, fmt.Sprint(o.name, "=", *v))
		}
	case *string:
		if *v != "" {
			out = append(out, o.name+"="+*v)
		}
	case *Revision:
		if *v != (Revision{}) {
			out = append(out, o.name+"="+v.String())
		}
	case *[]Request:
		for _, inner := range *v {
			out = append(out, o.name+"("+inner.String()+")")
		}
	}
	return out
}

// String is the line that [Parse] reads, such as "txn if(version a is=less version=2) then(del a..c prev)".
func (r Request) String() string {
	words := []string{string(r.Verb)}
	if r.Key != "" {
		words = append(words, r.Range.String())
	}
	for _, o := range r.options() {
		words = append(words, o.words()...)
	}
	return strings.Join(words, " ")
}

var (
	token        = regexp.MustCompile(`[^\s()]+\(?|[()]`)
	rangeText    = regexp.MustCompile(`^(?:([a-h])|([a-h]?)\.\.([a-i]?))$`)
	revisionText = regexp.MustCompile(`^(?:(now|compacted|[a-h])([+-][0-9]{1,9})?|([0-9]{1,9}))$`)
	nameText     = regexp.MustCompile(`^[a-z0-9]{1,20}$`)
)

// Parse reads a request.
func Parse(line string) (Request, error) {
	p := parser{token.FindAllString(line, -1)}
	r, err := p.request()
	switch {
	case err != nil:
	case len(p.rest) > 0:
		err = fmt.Errorf("unexpected %q", p.rest[0])
	case r.Is != "":
		err = fmt.Errorf("a comparison belongs in the if(...) of a %s", Txn)
	}
	if err != nil {
		return r, fmt.Errorf("%q: %w", line, err)
	}
	return r, nil
}

type parser struct{ rest []string }

func (p *parser) next() (word string) {
	if len(p.rest) > 0 {
		word = p.rest[0]
		p.rest = p.rest[1:]
	}
	return word
}

func (p *parser) request() (r Request, err error) {
	r.Verb = Verb(p.next())
	grammar, known := r.Verb.grammar()
	if !known {
		return r, fmt.Errorf("unknown request %q; `etcdrill help hunting` lists them", r.Verb)
	}

	if one := slices.Contains(grammar, "!KEY"); one || slices.Contains(grammar, "!RANGE") {
		if r.Range, err = parseRange(p.next(), one); err != nil {
			return r, err
		}
	}

	options := r.options()
	for len(p.rest) > 0 && p.rest[0] != ")" {
		word := p.next()
		name, value, _ := strings.Cut(strings.TrimSuffix(word, "("), "=")
		i := slices.IndexFunc(options, func(o option) bool { return o.name == name })
		if i < 0 || !slices.Contains(grammar, name) && !slices.Contains(grammar, "!"+name) {
			return r, fmt.Errorf("%s has no option %q", r.Verb, name)
		}
		if err := p.set(options[i], value, strings.HasSuffix(word, "(")); err != nil {
			return r, fmt.Errorf("%s: %w", name, err)
		}
	}

	for _, o := range options {
		if slices.Contains(grammar, "!"+o.name) && o.words() == nil {
			return r, fmt.Errorf("%s needs %s=", r.Verb, o.name)
		}
	}

	switch {
	case r.KeepValue && r.Value != "", r.KeepLease && r.Lease != 0:
		return r, fmt.Errorf("%s can't both keep and set a value or a lease", r.Verb)
	case slices.Contains([]string{r.User, r.Role, r.As}, "root"):
		return r, fmt.Errorf("the name root is reserved for %s", AuthOn)
	}
	return r, nil
}

func parseRange(word string, one bool) (Range, error) {
	m := rangeText.FindStringSubmatch(word)
	switch {
	case m != nil && m[1] != "":
		return Range{Key: word}, nil
	case one:
		return Range{}, fmt.Errorf("%q: expected a key from a to h", word)
	case m == nil || m[3] != "" && m[3] <= m[2]:
		return Range{}, fmt.Errorf("%q: expected a key from a to h, or a range such as c.. or a..c", word)
	}
	return Range{max(m[2], Unbounded), max(m[3], Unbounded)}, nil
}

func (p *parser) set(o option, value string, opens bool) (err error) {
	list, isList := o.field.(*[]Request)
	if isList && opens {
		inner, err := p.request()
		isAllowed := inner.As == "" && slices.Contains(strings.Fields(o.oneOf), string(inner.Verb))
		if err == nil && (p.next() != ")" || !isAllowed) {
			err = fmt.Errorf("expected one of %s, without as=, and a closing parenthesis", o.oneOf)
		}
		*list = append(*list, inner)
		return err
	}

	valid := false
	want := "a request in parentheses"
	switch v := o.field.(type) {
	case *bool:
		*v = true
		valid = value == ""
		want = "no value"
	case *int64:
		*v, err = strconv.ParseInt(value, 10, 32)
		valid = err == nil && *v >= 0
		want = "a number"
	case *string:
		*v = value
		valid = nameText.MatchString(value)
		want = "lower-case letters and digits"
		if o.oneOf != "" {
			valid = slices.Contains(strings.Fields(o.oneOf), value)
			want = "one of " + o.oneOf
		}
	case *Revision:
		m := revisionText.FindStringSubmatch(value)
		valid = m != nil
		want = "a revision such as 7, now-1, compacted, or a key for its last change"
		if valid {
			v.Base = m[1]
			v.Offset, _ = strconv.ParseInt(m[2]+m[3], 10, 64) // none is 0
		}
	}

	if !valid || opens {
		return fmt.Errorf("expected %s", want)
	}
	return nil
}

// Simpler lists valid requests that do a little less than r.
func (r Request) Simpler() []Request {
	return slices.DeleteFunc(r.variants(), func(less Request) bool {
		_, err := Parse(less.String())
		return err != nil
	})
}

func (r Request) variants() []Request {
	out := slices.Concat(r.Then, r.Else)
	if len(r.Else) > 0 {
		out = append(out, Request{Verb: Txn, As: r.As, Then: r.Else})
	}
	for i, o := range r.options() {
		less := r
		switch v := less.options()[i].field.(type) {
		case *bool:
			*v = false
		case *int64:
			*v = 0
		case *Revision:
			*v = Revision{}
		case *string:
			if o.name != "value" { // values tell writes apart
				*v = ""
			}
		case *[]Request:
			all := *v
			for n, inner := range all {
				*v = slices.Concat(all[:n], all[n+1:])
				out = append(out, less)
				for _, simpler := range inner.variants() {
					*v = slices.Concat(all[:n], []Request{simpler}, all[n+1:])
					out = append(out, less)
				}
			}
			continue
		}
		if less.String() != r.String() {
			out = append(out, less)
		}
	}
	return out
}
