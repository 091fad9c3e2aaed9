package lab_test

import (
	"go/ast"
	"go/token"
	"regexp"
	"testing"
)

var (
	// wordsCommands matches the files that may word a command for a host or a platform. The command line only repeats what was typed.
	wordsCommands = regexp.MustCompile(`^(lab/cluster/supervisor/|lab/advice\.go|cmd/etcdrill/internal/operate/|fixtures/)`)
	// givesAdvice matches the files in which not even a comment for people may have a command that changes something.
	givesAdvice     = regexp.MustCompile(`^lab/(cluster/inspect/(diagnosis|cause|harm)|recovery/(plan|incident))/`)
	changingCommand = regexp.MustCompile(`\b(systemctl|docker) (start|stop|restart|enable|disable|daemon-reload|rm)\b|` +
		`etcdctl member|alarm disarm|\bkubectl .*(delete|edit|patch|scale)|kubeadm certs|ip address add|\b(mv|rm|chown|chmod|kill) [-/{a]`)
)

// judgeWording returns why a node must not be in a file, or "" if it may.
func judgeWording(file string, node ast.Node) string {
	switch node := node.(type) {
	case *ast.SelectorExpr:
		owner, isName := node.X.(*ast.Ident)
		isOurs := isName && owner.Name == "lab"
		words := node.Sel.Name == "OnHost" || node.Sel.Name == "Script" || node.Sel.Name == "Here"
		if isOurs && words && !wordsCommands.MatchString(file) {
			return "lab." + node.Sel.Name + " is for supervisors. Use lab.Propose with an act, or lab.Query for a command that only reads"
		}
	case *ast.BasicLit:
		if node.Kind == token.STRING && givesAdvice.MatchString(file) && changingCommand.MatchString(node.Value) {
			return node.Value + " has a command that changes something. Use lab.Propose with an act"
		}
	}
	return ""
}

func TestOnlySupervisorsWordChanges(t *testing.T) {
	for file, source := range parseSources(t) {
		for node := range ast.Preorder(source) {
			if why := judgeWording(file, node); why != "" {
				t.Errorf("%s: %s", file, why)
			}
		}
	}
}

func TestACommandInAFindingIsRefused(t *testing.T) {
	const finding, supervisor = "lab/cluster/inspect/diagnosis/host.go", "lab/cluster/supervisor/word.go"
	call := &ast.SelectorExpr{X: ast.NewIdent("lab"), Sel: ast.NewIdent("Script")}
	text := &ast.BasicLit{Kind: token.STRING, Value: `"then run systemctl start etcd"`}
	for _, node := range []ast.Node{call, text} {
		if judgeWording(finding, node) == "" || judgeWording(supervisor, node) != "" {
			t.Errorf("%+v must be refused in a finding, and only there", node)
		}
	}
}
