package found

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

func TestAnObstacleIsCertainOnlyIfItIsStillSeen(t *testing.T) {
	const none, possible, certain = "none", "possible", "certain"
	shadowed := cause.Cause{Kind: cause.BadSetting, Line: "conflicting environment variable is shadowed by a flag: ETCD_NAME"}
	argv := []string{"etcd", "--name", "a"}
	env := []string{"ETCD_NAME=a"}
	for name, c := range map[string]struct {
		server Server
		cause  cause.Cause
		want   string
	}{
		"a variable and a flag":   {Server{command: Command{Argv: argv, Env: env}}, shadowed, certain},
		"the variable is gone":    {Server{command: Command{Argv: argv}}, shadowed, none},
		"the flag is gone":        {Server{command: Command{Argv: argv[:1], Env: env}}, shadowed, none},
		"a script may set it":     {Server{command: Command{Argv: argv}, Files: []string{"start.sh"}}, shadowed, possible},
		"the binary is missing":   {Server{lacksBinary: true}, cause.Cause{Kind: cause.NoBinary}, certain},
		"some binary is there":    {Server{}, cause.Cause{Kind: cause.NoBinary}, possible},
		"a crash loop":            {Server{Restarting: true}, cause.Cause{Kind: cause.UnknownFlag}, certain},
		"new data mends the loop": {Server{Restarting: true}, cause.Cause{Kind: cause.WALDamaged}, none},
	} {
		obstacle := c.server.FindObstacle(t.Context(), &ruletest.Host{}, c.cause)
		got := none
		switch {
		case obstacle.IsCertain:
			got = certain
		case obstacle.IsFound():
			got = possible
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAdviceNamesTheCertificateThatWasAccepted(t *testing.T) {
	guessed := func(*Server) []survey.ClientFiles {
		return []survey.ClientFiles{{Cert: "/guess.crt", Key: "/guess.key"}}
	}
	s := &Server{Manager: &Manager{Clients: guessed}}
	s.Settings.ClientURLs = []string{"https://127.0.0.1:2379"}
	s.Answer.Client = survey.ClientFiles{Cert: "/server.crt", Key: "/server.key"}
	if got := s.Etcdctl(); !strings.HasSuffix(got, "--cert=/server.crt --key=/server.key") {
		t.Errorf("got %s", got)
	}
}

func TestAdvisedEtcdctlHasTheLoginAndNoEmptyFlag(t *testing.T) {
	s := &Server{Manager: &Manager{}, Login: "admin"}
	s.Settings.ClientURLs = []string{"https://127.0.0.1:2379"}
	if got := s.Etcdctl(); got != "etcdctl --endpoints=https://127.0.0.1:2379 --insecure-skip-tls-verify --user admin" {
		t.Errorf("got %s", got)
	}
}
