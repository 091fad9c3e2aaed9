package drill

import (
	"regexp"

	"github.com/goccy/go-yaml/ast"

	"github.com/etcdrill/etcdrill/lab"
)

var variable = regexp.MustCompile(`\$\{var:([A-Za-z_][A-Za-z0-9_]*)(:-([^}]*))?\}`)

// text returns a scalar with its variables filled in.
func (p *parse) text(n ast.Node) (string, bool) {
	text, ok := p.Scalar(n)
	text = variable.ReplaceAllStringFunc(text, func(m string) string {
		g := variable.FindStringSubmatch(m)
		if p.filled == nil {
			p.filled = map[string]string{}
		}
		if v, set := p.vars[g[1]]; set {
			p.filled[g[1]] = v
			return v
		}
		if g[2] == "" {
			p.Bad(n, "variable %s is not set: pass --set %s=VALUE, or a default with ${var:%s:-VALUE}", g[1], g[1], g[1])
			ok = false
		}
		p.filled[g[1]] = g[3]
		return g[3]
	})
	return text, ok
}

// ListVariables names the variables of a drill file.
func ListVariables(src []byte) []string {
	var out []string
	for _, g := range variable.FindAllStringSubmatch(lab.DecodeText(src), -1) {
		out = append(out, g[1])
	}
	return out
}

// FillVariables gives every variable of a drill file that has no default some
// value, for looking at a drill that is not to be run.
func FillVariables(src []byte) map[string]string {
	vars := map[string]string{}
	for _, g := range variable.FindAllStringSubmatch(lab.DecodeText(src), -1) {
		if g[2] == "" {
			vars[g[1]] = g[1]
		}
	}
	return vars
}
