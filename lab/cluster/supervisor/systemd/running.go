package systemd

import (
	"context"
	"encoding/hex"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// processesScript prints a line for the main process of the unit $1, and for each of its descendants. It has the arguments,
// the variables and the working directory, all in hexadecimal. A process may end while it is read.
const processesScript = `need od tr readlink
encode() { od -An -v -tx1 | tr -d ' \n'; }
show() {
	echo "$(encode <"/proc/$1/cmdline"):$(encode <"/proc/$1/environ"):$(readlink -n "/proc/$1/cwd" | encode)"
	for child in $(cat "/proc/$1"/task/*/children); do show "$child"; done
}
main=$(must systemctl show -p MainPID --value -- "$1")
[ "$main" = 0 ] || show "$main" 2>/dev/null; :`

// errNoEtcd is also the answer while a start script has not reached etcd yet.
var errNoEtcd = errors.New("its unit has no etcd process")

// ReadRunning implements lab.SettingsSource.
func (s source) ReadRunning(ctx context.Context) (map[string]string, error) {
	printed, err := found.ReadOutput(ctx, s.files.host, processesScript, s.files.Unit)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(printed) {
		process, err := parseProcess(line)
		if err != nil {
			return nil, err
		}
		hasEnded := process.Dir == "" // That is read last. Its variables may be missing then.
		if hasEnded || !s.isEtcd(process.Argv) {
			continue
		}
		start, err := settings.ParseStart(process.Argv, process.Env, process.Dir, func(name string) ([]byte, error) {
			file, err := found.ReadStartFile(ctx, s.files.host, name, found.ConfigFile)
			if errors.Is(err, fs.ErrNotExist) && s.files.Config != "" { // The unit may see it at another path than its host.
				file, err = found.ReadStartFile(ctx, s.files.host, s.files.Config, found.ConfigFile)
			}
			return []byte(file.Text), err
		})
		return start.All, err
	}
	return nil, errNoEtcd
}

func (s source) isEtcd(argv []string) bool {
	isKnown := argv[0] != "" && (argv[0] == s.member.Command || argv[0] == s.member.Binary)
	return (isKnown || found.IsEtcdName(path.Base(argv[0]))) && found.IsServer(argv)
}

func parseProcess(line string) (found.Command, error) {
	var parts [3]string
	for i, field := range strings.SplitN(strings.TrimSpace(line), ":", len(parts)) {
		data, err := hex.DecodeString(field)
		if err != nil {
			return found.Command{}, err
		}
		parts[i] = strings.TrimSuffix(string(data), "\x00")
	}
	return found.Command{Argv: strings.Split(parts[0], "\x00"), Env: strings.Split(parts[1], "\x00"), Dir: parts[2]}, nil
}
