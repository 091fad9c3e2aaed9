package found

import (
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// Command is what an etcd is started with. Paths are those that it sees itself.
type Command struct {
	Argv   []string
	Env    []string // later ones count
	Dir    string
	Mounts []Mount
	Image  string // of its container, if it has one

	binary    string   // a program that is known to be etcd, whatever its name
	arguments []string // of the script that is being read
	uncertain []string // These variables are unknown, whatever the script assigns to them.

	// The rest is for `docker run`.
	MakesContainer bool
	envFiles       []string
	Files          []string // see Server.Files
}

// Variable returns the value of a variable.
func (s Command) Variable(name string) string {
	for _, v := range slices.Backward(s.Env) {
		if value, ok := strings.CutPrefix(v, name+"="); ok {
			return value
		}
	}
	return ""
}

func hasVariable(env []string, name string) bool {
	return slices.ContainsFunc(env, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
}

// replaceVariables replaces variables in a command as systemd does: $NAME as a word of its own stands
// for several words, and ${NAME} is a part of one.
func (s Command) replaceVariables(words []string) []string {
	var out []string
	for _, word := range words {
		if name, ok := strings.CutPrefix(word, "$"); ok && name != "" && strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_") == "" {
			out = append(out, strings.Fields(s.Variable(name))...)
			continue
		}
		var b strings.Builder
		for {
			before, rest, ok := strings.Cut(word, "${")
			name, after, closed := strings.Cut(rest, "}")
			if !ok || !closed {
				break
			}
			b.WriteString(before + s.Variable(name))
			word = after
		}
		out = append(out, b.String()+word)
	}
	return out
}

// ErrNoEtcd says that a command starts something else, as far as it shows.
var ErrNoEtcd = errors.New("its command doesn't show how it starts etcd")

// shells start commands that are in their arguments.
var shells = []string{"sh", "bash", "dash", "ash", "busybox"}

// unknownMark stands for text that only the shell knows that starts an etcd.
const unknownMark = "\ue000"

// FindEtcd finds the command of etcd in a command. A shell may start it, after other commands.
func (s *Command) FindEtcd(argv []string) ([]string, error) {
	if len(argv) == 0 {
		return nil, ErrNoEtcd
	}
	if !slices.Contains(shells, path.Base(argv[0])) {
		return s.cutWrappers(argv)
	}
	at := slices.IndexFunc(argv, func(a string) bool { return strings.HasPrefix(a, "-") && strings.HasSuffix(a, "c") })
	if at < 0 || at+1 == len(argv) {
		return nil, ErrNoEtcd
	}
	script, err := syntax.NewParser().Parse(strings.NewReader(strings.Join(argv[at+1:], " ")), "")
	if err != nil {
		return nil, fmt.Errorf("its shell script: %w", err)
	}
	var found []string
	syntax.Walk(script, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.DeclClause:
			s.assign(n.Args)
		case *syntax.CallExpr:
			if found != nil {
				return false
			}
			words := s.expand(n.Args)
			if len(words) == 2 && words[0] == "cd" && path.IsAbs(words[1]) {
				s.Dir = words[1]
			}
			argv, err := s.cutWrappers(words)
			if err == nil && !slices.Contains(argv, "--version") {
				found = argv
			}
			if err == nil || len(n.Args) == 0 {
				s.assign(n.Assigns)
			}
		}
		return true
	})
	if found == nil {
		return nil, ErrNoEtcd
	}
	return found, nil
}

// scriptBytes are enough for a script that starts an etcd. Programs are larger.
const scriptBytes = "65536"

const elfMagic = "\x7fELF"

// readHead returns nothing for a file that the host can't read.
func (r *Reader) readHead(file string) (string, error) {
	if slices.Contains(r.binaries, file) {
		return elfMagic, nil
	}
	return runForAnswer(r.ctx, r.host, "head", "-c", scriptBytes, file)
}

func isShellScript(text string) bool {
	first, _, _ := strings.Cut(text, "\n")
	return strings.HasPrefix(first, "#!") && strings.Contains(first, "sh")
}

// follow finds the command of etcd. The name of a program proves nothing: etcd may be renamed, and a script may be called etcd.
func (s *Command) follow(r *Reader) ([]string, error) {
	if len(s.Argv) == 0 {
		return nil, ErrNoEtcd
	}
	program := s.Argv[0]
	name := path.Base(program)
	if program != s.binary && strings.Contains(name, "etcd") {
		text, err := r.readHead(program)
		switch {
		case err != nil:
			return nil, err
		case isShellScript(text) && regexp.MustCompile(`(?m)^[^#\n]*\b(docker|podman|nerdctl|rkt)\b.* run\b`).MatchString(text):
			return s.findInScripts(r)
		case strings.HasPrefix(text, elfMagic) && s.hasServerSettings():
			s.binary = program
		}
	}
	argv, err := s.FindEtcd(s.Argv)
	if errors.Is(err, ErrNoEtcd) {
		return s.findInScripts(r)
	}
	return argv, err
}

// hasServerSettings tells a renamed etcd from tools such as an exporter, which may share its environment file.
func (s *Command) hasServerSettings() bool {
	hasFlag := func(name string) bool {
		return slices.ContainsFunc(s.Argv[1:], func(word string) bool { return strings.HasPrefix(strings.TrimLeft(word, "-"), name) })
	}
	isConfigured := hasFlag("config-file") || len(s.Argv) == 1 && s.Variable("ETCD_LISTEN_CLIENT_URLS") != ""
	return hasFlag("listen-client-urls") || isConfigured && strings.HasSuffix(s.Argv[0], "etcd")
}

// findInScripts finds the command of etcd in the scripts that a command names.
func (s *Command) findInScripts(r *Reader) ([]string, error) {
	for i, word := range s.Argv {
		file := strings.Trim(word, `"';&|()`)
		if !path.IsAbs(file) || slices.Contains(shells, path.Base(file)) {
			continue
		}
		text, err := r.readHead(file)
		if err != nil {
			return nil, err
		}
		if !isShellScript(text) {
			continue
		}
		s.arguments = s.Argv[i+1:]
		if argv, err := s.FindEtcd([]string{"sh", "-c", text}); err == nil {
			s.Files = append(s.Files, file)
			return argv, nil
		}
	}
	return nil, ErrNoEtcd
}

// assign keeps the variables that a shell script sets.
func (s *Command) assign(to []*syntax.Assign) {
	for _, a := range to {
		if a.Name == nil || a.Value == nil {
			continue
		}
		value, err := expand.Literal(s.shellConfig(), a.Value)
		if err != nil || slices.Contains(s.uncertain, a.Name.Value) {
			value = unknownMark
		}
		s.Env = append(s.Env, a.Name.Value+"="+value)
	}
}

func (s *Command) expand(words []*syntax.Word) []string {
	var out []string
	for _, w := range words {
		fields, err := expand.Fields(s.shellConfig(), w)
		if err != nil {
			fields = []string{unknownMark}
		}
		out = append(out, fields...)
	}
	return out
}

// ownVariables is the file with which a script passes all its variables to a container.
const ownVariables = "<(env)"

// scriptEnviron adds the arguments of a script to its variables.
type scriptEnviron struct {
	expand.Environ
	arguments []string
}

func (e scriptEnviron) Get(name string) expand.Variable {
	if name == "@" || name == "*" {
		return expand.Variable{Set: true, Kind: expand.Indexed, List: append([]string{}, e.arguments...)}
	}
	return e.Environ.Get(name)
}

// shellConfig runs no command: unknownMark stands for what it would print.
func (s *Command) shellConfig() *expand.Config {
	return &expand.Config{
		Env: scriptEnviron{expand.ListEnviron(append([]string{"HOME=/root"}, s.Env...)...), s.arguments},
		ProcSubst: func(p *syntax.ProcSubst) (string, error) {
			var text strings.Builder
			if err := syntax.NewPrinter().Print(&text, p); err != nil || text.String() != ownVariables {
				return unknownMark, err
			}
			return ownVariables, nil
		},
		CmdSubst: func(to io.Writer, _ *syntax.CmdSubst) error {
			_, err := io.WriteString(to, unknownMark)
			return err
		},
	}
}

// cutWrappers finds etcd behind programs such as `nice -n -19` or `exec`.
func (s *Command) cutWrappers(argv []string) ([]string, error) {
	wrappers := []string{"exec", "nice", "ionice", "chrt", "env", "taskset", "numactl", "sudo", "setpriv", "tini", "dumb-init", "catatonit",
		"nohup", "time", "sdnotify-proxy"}
	for i, word := range argv {
		switch base := path.Base(word); {
		case base == "etcd" || (IsEtcdName(base) || base == "etcd-events" || word == s.binary && word != "") &&
			i == 0: // of Kubespray, and others
			return argv[i:], nil
		case (base == "docker" || base == "podman") && i+1 < len(argv) && argv[i+1] == "run":
			return s.cutRun(argv[i+2:])
		case i == 0 && !slices.Contains(wrappers, base):
			return nil, ErrNoEtcd
		case strings.Contains(word, "=") && !strings.HasPrefix(word, "-"):
			s.Env = append(s.Env, word) // env NAME=VALUE etcd
		}
	}
	return nil, ErrNoEtcd
}
