package found

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"github.com/etcdrill/etcdrill/lab"
)

// start is what an etcd is started with. Paths are those that it sees itself.
type start struct {
	argv   []string
	env    []string // later ones count
	dir    string
	mounts []mount

	// The rest is for `docker run`.
	contained bool
	envFiles  []string
	files     []string // see Server.Files
}

// variable returns the value of a variable.
func (s start) variable(name string) string {
	for _, v := range slices.Backward(s.env) {
		if value, ok := strings.CutPrefix(v, name+"="); ok {
			return value
		}
	}
	return ""
}

// replaceVariables replaces variables in a command as systemd does: $NAME as a word of its own stands
// for several words, and ${NAME} is a part of one.
func (s start) replaceVariables(words []string) []string {
	var out []string
	for _, word := range words {
		if name, ok := strings.CutPrefix(word, "$"); ok && name != "" && strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_") == "" {
			out = append(out, strings.Fields(s.variable(name))...)
			continue
		}
		var b strings.Builder
		for {
			before, rest, ok := strings.Cut(word, "${")
			name, after, closed := strings.Cut(rest, "}")
			if !ok || !closed {
				break
			}
			b.WriteString(before + s.variable(name))
			word = after
		}
		out = append(out, b.String()+word)
	}
	return out
}

// errNoEtcd says that a command starts something else, as far as it shows.
var errNoEtcd = errors.New("its command doesn't show how it starts etcd")

// shells start commands that are in their arguments.
var shells = []string{"sh", "bash", "dash", "ash", "busybox"}

// unknownMark stands for text that only the shell knows that starts an etcd.
const unknownMark = "\ue000"

// findEtcd finds the command of etcd in a command. A shell may start it, after other commands.
func (s *start) findEtcd(argv []string) ([]string, error) {
	if len(argv) == 0 {
		return nil, errNoEtcd
	}
	if !slices.Contains(shells, path.Base(argv[0])) {
		return s.cutWrappers(argv)
	}
	at := slices.IndexFunc(argv, func(a string) bool { return strings.HasPrefix(a, "-") && strings.HasSuffix(a, "c") })
	if at < 0 || at+1 == len(argv) {
		return nil, errNoEtcd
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
				s.dir = words[1]
			}
			argv, err := s.cutWrappers(words)
			if err == nil {
				found = argv
			}
			if err == nil || len(n.Args) == 0 {
				s.assign(n.Assigns)
			}
		}
		return true
	})
	if found == nil {
		return nil, errNoEtcd
	}
	return found, nil
}

// scriptBytes are enough for a script that starts an etcd. Programs are larger.
const scriptBytes = "65536"

// findInScripts finds the command of etcd in the scripts that a command names.
func (s *start) findInScripts(ctx context.Context, h lab.Host) ([]string, error) {
	for _, word := range s.argv {
		file := strings.Trim(word, `"';&|()`)
		if !path.IsAbs(file) || slices.Contains(shells, path.Base(file)) {
			continue
		}
		out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"head", "-c", scriptBytes, file}})
		if first, _, _ := strings.Cut(string(out.Stdout), "\n"); err != nil || !strings.HasPrefix(first, "#!") || !strings.Contains(first, "sh") {
			continue
		}
		if argv, err := s.findEtcd([]string{"sh", "-c", string(out.Stdout)}); err == nil {
			s.files = append(s.files, file)
			return argv, nil
		}
	}
	return nil, errNoEtcd
}

// assign keeps the variables that a shell script sets.
func (s *start) assign(to []*syntax.Assign) {
	for _, a := range to {
		if a.Name == nil || a.Value == nil {
			continue
		}
		value, err := expand.Literal(s.shellConfig(), a.Value)
		if err != nil {
			value = unknownMark
		}
		s.env = append(s.env, a.Name.Value+"="+value)
	}
}

func (s *start) expand(words []*syntax.Word) []string {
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

// shellConfig runs no command: unknownMark stands for what it would print.
func (s *start) shellConfig() *expand.Config {
	return &expand.Config{
		Env: expand.ListEnviron(append([]string{"HOME=/root"}, s.env...)...),
		CmdSubst: func(to io.Writer, _ *syntax.CmdSubst) error {
			_, err := io.WriteString(to, unknownMark)
			return err
		},
	}
}

// cutWrappers finds etcd behind programs such as `nice -n -19` or `exec`.
func (s *start) cutWrappers(argv []string) ([]string, error) {
	wrappers := []string{"exec", "nice", "ionice", "chrt", "env", "taskset", "numactl", "sudo", "setpriv", "tini", "dumb-init", "catatonit", "nohup", "time"}
	for i, word := range argv {
		switch base := path.Base(word); {
		case base == "etcd" || (isEtcdName(base) || base == "etcd-events" || embeddedServers[base] != "") && i == 0: // of Kubespray, and others
			return argv[i:], nil
		case (base == "docker" || base == "podman") && i+1 < len(argv) && argv[i+1] == "run":
			return s.cutRun(argv[i+2:])
		case i == 0 && !slices.Contains(wrappers, base):
			return nil, errNoEtcd
		case strings.Contains(word, "=") && !strings.HasPrefix(word, "-"):
			s.env = append(s.env, word) // env NAME=VALUE etcd
		}
	}
	return nil, errNoEtcd
}
