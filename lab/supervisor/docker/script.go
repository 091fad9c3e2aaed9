package docker

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// readBehindScript finds out how the start script of a container runs etcd. From 3.5 on, etcd logs that at each start.
func readBehindScript(ctx context.Context, h lab.Host, c inspected, began *found.Command) {
	command := strings.Join(append([]string{c.Path}, c.Args...), " ")
	if len(c.Mounts) == 0 || !strings.Contains(command+c.Config.Image+c.Name, "etcd") {
		return
	}

	const script = `timeout 20 docker logs -- "$1" 2>&1 | grep -aF -e "$2" -e "$3" | tail -n 300`
	out, _ := h.Run(ctx, hostfs.Read(script, c.ID, logsVariable, logsArguments)) // without a log, its settings stay unknown
	argv, env := parseLastStart(string(out.Stdout))
	switch {
	case argv != nil:
		began.Argv = argv
		began.Env = env
	case strings.Contains(command, "/opt/bitnami/scripts/etcd/run.sh"): // its log may have been rotated
		began.Argv = []string{"etcd"}
		began.Env = append([]string{
			"ETCD_DATA_DIR=/bitnami/etcd/data",
			"ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379",
			"ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379",
		}, began.Env...)
	}
}

// The messages with which etcd begins, in this order.
const (
	logsVariable  = "recognized and used environment variable"
	logsArguments = "Running: "
)

func parseLastStart(log string) (argv, env []string) {
	var pending []string
	for text := range strings.Lines(log) {
		var line struct {
			Msg   string
			Args  []string
			Name  string `json:"variable-name"`
			Value string `json:"variable-value"`
		}
		switch {
		case json.Unmarshal([]byte(text), &line) != nil:
		case line.Msg == logsVariable:
			pending = append(pending, line.Name+"="+line.Value)
		case line.Msg == logsArguments:
			argv = line.Args
			env = pending
			pending = nil
		}
	}
	return argv, env
}
