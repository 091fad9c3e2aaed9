package main

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// situation gives a command something to do on the cluster of newTwoClusters.
type situation struct {
	args    string
	prepare func(*twoClusters)
	refusal string // what the command says instead of a plan, on a cluster that etcdrill did not set up
}

// listSituations has one for each command that changes an existing cluster or removes stored data.
func listSituations() map[string]situation {
	deleteKey := func(c *twoClusters) { c.ctl("del shop/7") }
	loseQuorum := func(c *twoClusters) { c.on("systemctl stop events; rm -r /var/lib/events", 2, 3) }
	loseDisk := func(c *twoClusters) { c.on("systemctl stop events; rm -r /var/lib/events", 3) }
	save := func(kind string, labels ...string) func(*twoClusters) {
		return func(c *twoClusters) {
			for _, label := range labels {
				c.first.save(kind, label)
			}
		}
	}
	return map[string]situation{
		"recover":            {prepare: loseDisk},
		"gameday":            {args: "partition --within 1s"},
		"recover-quorum":     {prepare: loseQuorum},
		"restore":            {args: "good --force", prepare: deleteKey},
		"backup restore":     {args: "whole", prepare: save("backup", "whole")},
		"restore-prefix":     {args: "--prefix shop/", prepare: func(c *twoClusters) { c.ctl("put shop/7 wrong") }},
		"undelete":           {args: "--prefix shop/", prepare: deleteKey},
		"revert":             {args: "--prefix shop/7 --to 1 --delete-newer"},
		"resume":             {prepare: (*twoClusters).interruptRestart},
		"rollback":           {prepare: (*twoClusters).interruptRestart},
		"operations":         {args: "--discard", prepare: func(c *twoClusters) { c.first.change("", "restore", "good", "--force") }},
		"switch":             {args: "machine1,machine2,machine4"},
		"readdress":          {refusal: "nothing to do"},
		"upgrade":            {args: "--to " + os.Getenv("ETCDRILL_OLD_ETCD"), refusal: "upgrade"},
		"upgrade-kubernetes": {refusal: "nothing was changed"},
		"rotate":             {refusal: "nothing was changed"},

		"member replace":         {args: "machine3 --with machine4"},
		"member grow":            {args: "4"},
		"member shrink":          {args: "2 --members machine3"},
		"member suspend":         {args: "machine3"},
		"member unsuspend":       {prepare: func(c *twoClusters) { c.first.change("", "member", "suspend", "machine3") }},
		"member rolling-restart": {},
		"member defrag-all":      {prepare: (*twoClusters).fragment},
		"member free-space":      {prepare: (*twoClusters).fillQuota},
		"member repair":          {prepare: (*twoClusters).damageValue},
		"member run-by":          {args: "systemd", refusal: "nothing was changed"},

		"snapshot save":   {args: "--no-boot --label good --keep 1"},
		"snapshot prune":  {args: "--keep 1", prepare: save("snapshot", "newer")},
		"snapshot delete": {args: "newer", prepare: save("snapshot", "newer")},
		"backup prune":    {args: "--keep 1", prepare: save("backup", "whole", "newer")},
		"backup delete":   {args: "newer", prepare: save("backup", "whole", "newer")},
	}
}

// findChanging takes from the command tree all that works on an existing cluster. A new command counts as one that changes
// something, unless it takes no code and its verb is known to remove nothing.
func findChanging() (commands []*cobra.Command) {
	harmless := []string{"status", "doctor", "known-bugs", "history", "list", "get",
		"show", "diff", "verify", "export", "import", "save", "rehearse"}
	eachCommand(newCommands(io.Discard), func(c *cobra.Command) {
		has := func(flag string) bool { return c.Flags().Lookup(flag) != nil }
		mayChange := has("confirm") || has("daily") || !slices.Contains(harmless, c.Name())
		if has("unit") && mayChange {
			commands = append(commands, c)
		}
	})
	return commands
}

func TestEveryChangeHasASituation(t *testing.T) {
	var names []string
	for _, c := range findChanging() {
		names = append(names, cli.CommandName(c))
	}
	slices.Sort(names)
	if known := slices.Sorted(maps.Keys(listSituations())); !slices.Equal(names, known) {
		t.Errorf("these commands change something:\n%q\nbut listSituations has:\n%q", names, known)
	}
}

// For each command: a client writes while the question waits, it is run twice, a colleague works from another machine,
// and the hosts have a second cluster. CI tries two commands, which ETCDRILL_SEED chooses.
//
//test:needs zoo
func TestZooEveryChangeLosesOnlyWhatWasConfirmed(t *testing.T) {
	t.Parallel()
	commands := findChanging()
	seed := testenv.Seed()
	t.Logf("ETCDRILL_SEED=%d", seed)
	for i, at := range rand.New(rand.NewPCG(seed, 0)).Perm(len(commands)) {
		name := cli.CommandName(commands[at])
		t.Run(name, func(t *testing.T) {
			c := newTwoClusters(t, i < 2)
			s := listSituations()[name]
			if s.prepare != nil {
				s.prepare(c)
			}

			args := strings.Fields(name + " " + s.args)
			if commands[at].Flags().Lookup("confirm") == nil {
				c.removeTwice(args)
			} else {
				c.changeTwice(append(args, "--lose-writes"), s.refusal)
			}
			c.verify()
		})
	}
}

// twoClusters are three hosts with the units etcd and events, and a spare host. The operators work on events.
type twoClusters struct {
	*site
	first, colleague *operator
	other            *operator // the first one, on the other cluster
	ownDir, otherDir string    // with their histories
	otherBefore      string
	acknowledged     []string // keys that no confirmed plan has given up
}

func newTwoClusters(t *testing.T, often bool) *twoClusters {
	s := newSite(t, 4, often)
	s.plainUnits(3)
	s.on(`cd /etc/systemd/system
sed 's/:23/:24/g; s#lib/etcd#lib/events --quota-backend-bytes 8000000#' etcd.service >events.service
systemctl enable -q --now --no-block events`, 1, 2, 3)

	c := &twoClusters{site: s, other: s.operator()}
	c.first = &operator{t: t, backend: c.other.backend, target: []string{"--inventory", s.inventory, "--unit", "events"}}
	c.colleague = newOperator(t, "--inventory", s.renamed(), "--unit", "events")
	s.on("for i in $(seq 9); do retry 120 etcdctl --endpoints 127.0.0.1:2479 put shop/$i value-$i; done; etcdctl del shop/7", 1)
	c.otherDir = c.other.save("snapshot", "good")
	c.ownDir = c.first.save("snapshot", "good")
	c.otherBefore = c.describeOther()
	return c
}

// save saves a snapshot or a backup, and returns the directory of the cluster.
func (o *operator) save(kind, label string) string {
	o.t.Helper()
	_, store, _ := strings.Cut(o.run(0, "saved in ", kind, "save", "--no-boot", "--label", label), "saved in ")
	return filepath.Dir(strings.Fields(store)[0])
}

// listHistory lists the backups and journals in the directory of a cluster.
func listHistory(dir string) string {
	files, _ := fs.Glob(os.DirFS(dir), "*/*json")
	return strings.Join(files, "\n")
}

// renamed writes an inventory that has other names for the same machines.
func (s *site) renamed() string {
	s.t.Helper()
	file := filepath.Join(filepath.Dir(s.inventory), "renamed.yaml")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(readAll(s.t, s.inventory), "name: machine", "name: db")), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return file
}

func (c *twoClusters) ctl(args string) string {
	c.t.Helper()
	return c.on("retry 120 etcdctl --endpoints 127.0.0.1:2479 "+args, 1)
}

func (c *twoClusters) describeOther() string {
	const script = `systemctl show -p MainPID,DropInPaths,UnitFileState etcd; ls /var/lib/etcd
retry 120 etcdctl member list; retry 120 etcdctl get --prefix ""`
	return c.on(script, 1, 2, 3) + listHistory(c.otherDir)
}

func (c *twoClusters) interruptRestart() {
	restart := c.first.plan("", "member", "rolling-restart", "--member", "machine3")[0]
	c.first.expectKilled(c.t, 2, restart...)
}

const putLarge = `head -c 500000 /dev/zero | tr '\0' x | etcdctl --endpoints 127.0.0.1:2479 put large`

func (c *twoClusters) fillQuota() { c.on("for i in $(seq 40); do "+putLarge+" || break; done", 1) }

func (c *twoClusters) fragment() {
	c.on("for i in $(seq 8); do "+putLarge+"; done", 1)
	c.ctl(`compact --physical $(etcdctl --endpoints 127.0.0.1:2479 put large x -w fields | sed -n 's/.*Revision. : //p')`)
	c.on("for i in 1 2 3; do etcdctl --endpoints 127.0.0.1:2479 put large x; sleep 0.2; done", 1) // later commits free the pages
}

func (c *twoClusters) damageValue() {
	c.on("systemctl stop events; sed -i s/value-5/value-X/g /var/lib/events/member/snap/db; systemctl start events", 3)
}

// write remembers a key if the cluster acknowledges it.
func (c *twoClusters) write(key string) {
	if strings.HasPrefix(c.on("etcdctl --endpoints 127.0.0.1:2479 --command-timeout 3s put "+key+" paid 2>&1 || :", 1), "OK") {
		c.acknowledged = append(c.acknowledged, key)
	}
}

// attempt runs a command that may be refused.
func (o *operator) attempt(args ...string) (said string, passed bool) {
	out, err := o.command(slices.Concat(args, o.target)...).CombinedOutput()
	o.t.Logf("%q: %v\n%s", args, err, out)
	return string(out), err == nil
}

func (c *twoClusters) removeTwice(args []string) {
	c.write("shop/before")
	theirs := c.colleague.save("snapshot", "good")
	before := listHistory(c.ownDir)
	c.first.run(0, "", args...)
	once := listHistory(c.ownDir)
	c.first.attempt(args...)

	if twice := listHistory(c.ownDir); once == before || len(strings.Fields(twice)) != len(strings.Fields(once)) {
		c.t.Errorf("the store had\n%s\nthen\n%s\nand after the second run\n%s", before, once, twice)
	}
	if listHistory(theirs) == "" {
		c.t.Error("the colleague's snapshot is gone")
	}
}

var codeToConfirm = regexp.MustCompile(`--confirm (\w+)`)

func (c *twoClusters) changeTwice(args []string, refusal string) {
	q := c.first.awaitQuestion(args...)
	if refusal != "" || q.code == "" {
		if q.code != "" || refusal == "" || !strings.Contains(q.plan, refusal) {
			c.t.Fatalf("want the refusal %q, got:\n%s", refusal, q.plan)
		}
		return
	}

	c.write("shop/at-the-question")
	c.on("export ETCDCTL_ENDPOINTS=127.0.0.1:2479 ETCDCTL_COMMAND_TIMEOUT=3s; etcdctl put theirs x && etcdctl del theirs || :", 1)
	theirPlan, _ := c.colleague.attempt("undelete", "--prefix", "theirs")

	q.answer()
	c.awaitLock(q)
	if code := codeToConfirm.FindStringSubmatch(theirPlan); code != nil {
		if _, passed := c.colleague.attempt("undelete", "--prefix", "theirs", "--confirm", code[1]); passed {
			c.acknowledged = append(c.acknowledged, "theirs")
		}
	}
	c.colleague.attempt("operations")
	said, passed := q.wait()
	if !passed && !strings.Contains(said, "since the plan was confirmed") {
		c.t.Errorf("the confirmed plan has failed:\n%s", said)
	}
	givesUp := strings.Contains(q.plan, "gives up all writes")
	if passed && givesUp {
		c.acknowledged = nil
	}

	c.write("shop/between-the-runs")
	if _, passedNow := c.first.attempt(append(args, "--confirm", q.code)...); passedNow && givesUp && !passed {
		c.acknowledged = nil // consent counts once
	}
}

// awaitLock lets the confirmed command go first, so that the colleague meets it at work.
func (c *twoClusters) awaitLock(q *question) {
	for !q.hasEnded() && c.on("find /run -maxdepth 1 -name 'etcdrill-*.lock' -newermt '-10 seconds'", 1) == "" {
		time.Sleep(200 * time.Millisecond)
	}
}

func (c *twoClusters) verify() {
	keys := strings.Fields(c.ctl(`get --prefix --keys-only ""`))
	for _, key := range append(c.acknowledged, "shop/1", "shop/9") {
		if !slices.Contains(keys, key) {
			c.t.Errorf("%s was acknowledged, no confirmed plan has given it up, and it is gone", key)
		}
	}
	if now := c.describeOther(); now != c.otherBefore {
		c.t.Errorf("the other cluster was\n%s\nand is\n%s", c.otherBefore, now)
	}
	if said := c.colleague.run(0, "", "operations", "-o", "json"); strings.Contains(said, `"Over":false`) {
		c.t.Errorf("for the colleague, an operation is unfinished: %s", said)
	}
	if list := listHistory(c.ownDir); !regexp.MustCompile(`-(good|newer).json`).MatchString(list) {
		c.t.Errorf("no snapshot of the user is left:\n%s", list)
	}
}

// question is a command on a terminal that waits for its code.
type question struct {
	*background
	plan, code string // no code if it has ended without a question
}

func (o *operator) awaitQuestion(args ...string) *question {
	o.t.Helper()
	q := &question{background: startOnTerminal(o.t, o.command(slices.Concat(args, o.target)...))}
	asks := regexp.MustCompile(`Type (\w+) to go ahead`)
	q.await("the question", func(said string) bool { return q.hasEnded() || asks.MatchString(said) })
	q.plan = q.said()
	if m := asks.FindStringSubmatch(q.plan); m != nil {
		q.code = m[1]
	}
	return q
}

// answer types the code, and declines any further question.
func (q *question) answer() { fmt.Fprintf(q.keyboard, "%s\n\n", q.code) }

func (q *question) wait() (said string, passed bool) {
	<-q.ended
	q.t.Logf("%q: %s\n%s", q.cmd.Args[1:], q.cmd.ProcessState, q.said())
	return strings.TrimPrefix(q.said(), q.plan), q.cmd.ProcessState.Success()
}
