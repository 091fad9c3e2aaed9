package teach

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

// etcdctlCommands are the commands of etcdctl that people may use in exercises, with their flags. What
// runs programs, reads files, reaches other clusters or never ends is not here: lock, elect, watch,
// make-mirror, txn, check, auth, user, role, lease keep-alive.
var etcdctlCommands = map[string]string{
	"get":  "consistency order sort-by limit rev prefix from-key keys-only count-only print-value-only",
	"put":  "lease prev-kv ignore-value ignore-lease",
	"del":  "prefix prev-kv from-key range",
	"help": "", "version": "",
	"member list": "consistency", "member add": "peer-urls learner", "member remove": "", "member update": "peer-urls", "member promote": "",
	"endpoint health": "cluster", "endpoint status": "cluster", "endpoint hashkv": "cluster rev",
	"alarm list": "", "alarm disarm": "",
	"compaction": "physical", "defrag": "cluster", "move-leader": "",
	"snapshot save": "",
	"lease grant":   "", "lease revoke": "", "lease list": "", "lease timetolive": "keys",
}

// Flags of all commands, and those that take no value.
const (
	etcdctlCommon   = "endpoints write-out hex command-timeout"
	etcdctlSwitches = "hex prefix from-key keys-only count-only print-value-only prev-kv ignore-value ignore-lease range learner cluster physical keys"
)

// etcdctlCall is a call of etcdctl that people may make.
type etcdctlCall struct {
	name  string
	args  []string // behind the name
	flags map[string]string
}

// parseEtcdctl refuses what isn't in etcdctlCommands. What it returns is put together again, so that
// etcdctl can't read the line in another way.
func parseEtcdctl(words []string) (*etcdctlCall, error) {
	f := pflag.NewFlagSet("etcdctl", pflag.ContinueOnError)
	f.Usage = func() {}
	switches := strings.Fields(etcdctlSwitches)
	all := strings.FieldsSeq(etcdctlCommon + " " + strings.Join(slices.Sorted(maps.Values(etcdctlCommands)), " "))
	for name := range all {
		short := map[string]string{"write-out": "w"}[name]
		switch {
		case f.Lookup(name) != nil:
		case slices.Contains(switches, name):
			f.Bool(name, false, "")
		default:
			f.StringP(name, short, "", "")
		}
	}
	if err := f.Parse(words); errors.Is(err, pflag.ErrHelp) {
		return &etcdctlCall{name: "help"}, nil
	} else if err != nil {
		return nil, fmt.Errorf("etcdctl: %w. etcdrill connects etcdctl to your own lab, and only flags that apply to it are allowed", err)
	}
	args := f.Args()
	for n := min(2, len(args)); n > 0; n-- {
		name := strings.Join(args[:n], " ")
		allowed, ok := etcdctlCommands[name]
		if !ok {
			continue
		}
		call := &etcdctlCall{name: name, args: args[n:], flags: map[string]string{}}
		var wrong error
		f.Visit(func(flag *pflag.Flag) {
			call.flags[flag.Name] = flag.Value.String()
			if !slices.Contains(strings.Fields(allowed+" "+etcdctlCommon), flag.Name) {
				wrong = fmt.Errorf("etcdctl %s: --%s is not possible here", name, flag.Name)
			}
		})
		return call, wrong
	}
	if len(args) == 0 {
		return &etcdctlCall{name: "help"}, nil
	}
	return nil, fmt.Errorf("etcdctl %s: not possible in an exercise. You can use: %s", strings.Join(args[:min(2, len(args))], " "), strings.Join(slices.Sorted(maps.Keys(etcdctlCommands)), ", "))
}

// filesDir has what people save with etcdctl.
func (t *openExercise) filesDir() string { return filepath.Join(t.Cluster.Dir, "files") }

// maxFiles is how many files people may have in the exercise.
const maxFiles = 20

// runEtcdctl runs the etcdctl of this program for the lab. Members are named as in the lab.
func (t *openExercise) runEtcdctl(ctx context.Context, words []string) (string, error) {
	call, err := parseEtcdctl(words)
	if err != nil {
		return "", err
	}
	if call.name == "help" {
		return "You can use these etcdctl commands: " + strings.Join(slices.Sorted(maps.Keys(etcdctlCommands)), ", ") + ".\nThey connect to your lab automatically. Use --endpoints=m1 to query one member.\n", nil
	}
	if err := errors.Join(t.connect(ctx, call), t.checkKeys(call), os.MkdirAll(t.filesDir(), 0o700)); err != nil {
		return "", err
	}
	if call.name == "snapshot save" {
		if len(call.args) != 1 || !plainName.MatchString(call.args[0]) {
			return "", errors.New("etcdctl snapshot save: expected a file name without a directory, such as backup.db")
		}
		if files, err := os.ReadDir(t.filesDir()); err != nil || len(files) >= maxFiles {
			return "", errors.Join(err, fmt.Errorf("etcdctl snapshot save: there are already %d files. Go `back` to remove them", len(files)))
		}
	}
	argv := append([]string{"etcdctl"}, strings.Fields(call.name)...)
	for _, name := range slices.Sorted(maps.Keys(call.flags)) {
		argv = append(argv, "--"+name+"="+call.flags[name])
	}
	if t.Cluster.TLS != nil {
		pki := filepath.Join(t.Cluster.Dir, "pki")
		argv = append(argv, "--cacert="+filepath.Join(pki, "ca.crt"), "--cert="+filepath.Join(pki, "client.crt"), "--key="+filepath.Join(pki, "client.key"))
	}
	exe, err := os.Executable()
	if err != nil {
		return "", err
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, exe)
	cmd.Args, cmd.Dir = append(append(argv, "--"), call.args...), t.filesDir()
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &out, time.Second
	cmd.Env = slices.DeleteFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "ETCDCTL_") })
	var exited *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exited) {
		return out.String(), err
	}
	return out.String(), nil // etcdctl has said what is wrong
}

// connect sets the endpoints, and replaces names of members by their addresses.
func (t *openExercise) connect(ctx context.Context, call *etcdctlCall) error {
	translate := func(flag string, address func(*lab.Node) string) error {
		var urls []string
		for name := range strings.SplitSeq(call.flags[flag], ",") {
			i := slices.IndexFunc(t.Cluster.Nodes, func(n *lab.Node) bool { return n.Name == name || address(n) == name })
			if i < 0 {
				return fmt.Errorf("etcdctl: --%s: %q is not a member of your lab. Expected names such as %s", flag, name, t.Cluster.Nodes[0].Name)
			}
			urls = append(urls, address(t.Cluster.Nodes[i]))
		}
		call.flags[flag] = strings.Join(urls, ",")
		return nil
	}
	if _, ok := call.flags["peer-urls"]; ok {
		if err := translate("peer-urls", func(n *lab.Node) string { return n.Etcd.PeerURL }); err != nil {
			return err
		}
	}
	if _, ok := call.flags["endpoints"]; !ok {
		var names []string
		for _, s := range t.console.Look(ctx, t.Cluster) {
			if s.Up && call.name == "snapshot save" { // it takes one
				names = []string{s.Name}
				break
			} else if !s.Absent {
				names = append(names, s.Name)
			}
		}
		call.flags["endpoints"] = strings.Join(names, ",")
	}
	return translate("endpoints", func(n *lab.Node) string { return n.Etcd.ClientURL })
}

// loadKeys is the prefix of the keys that the clients of a run use.
const loadKeys = "load/"

// checkKeys refuses to change the keys of the clients. Their writes would look lost.
func (t *openExercise) checkKeys(call *etcdctlCall) error {
	if call.name != "put" && call.name != "del" || len(call.args) == 0 {
		return nil
	}
	from := call.args[0]
	to := from + "\x00" // the first key behind the range; "\x00": there is none
	switch {
	case call.flags["prefix"] == "true":
		to = clientv3.GetPrefixRangeEnd(from)
	case call.flags["from-key"] == "true":
		to = "\x00"
	case call.name == "del" && len(call.args) > 1:
		to = call.args[1]
	}
	if from < clientv3.GetPrefixRangeEnd(loadKeys) && (to == "\x00" || to > loadKeys) {
		return fmt.Errorf("etcdctl %s: the keys that begin with %s belong to the clients that measure outages. Choose other keys", call.name, loadKeys)
	}
	return nil
}
