package netfilter

import (
	"context"
	_ "embed"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// removeScript takes away what a lab has in a kernel: $1 table, $2 start of the
// names of chains, $3 handle of the root qdisc. It fails when something is left.
// A tool that is missing has made nothing. The table goes last, since it is what
// is looked for.
//
//go:embed removal.sh
var removeScript string

func removal(n names) []string {
	return []string{"sh", "-c", removeScript, "sh", n.table, n.chain, n.root}
}

// Remove takes away all that a lab has in the kernel of a host. It may be called
// where there is nothing.
func Remove(ctx context.Context, h lab.Host, id string) error {
	_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: removal(namesOf(id))})
	return err
}

// leftScript prints the names of tables, and the comments of jumps to chains.
const leftScript = `
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
nft list tables inet 2>/dev/null | sed -n "s/^table inet //p"
iptables -w -S 2>/dev/null | sed -n "s/.* --comment \"\{0,1\}\([^ \"]*\).*/\1/p"
:
`

// FindLabs lists the labs that have something in the kernel of a host.
func FindLabs(ctx context.Context, h lab.Host) ([]string, error) {
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", leftScript}})
	if err != nil {
		return nil, err
	}
	var ids []string
	for line := range strings.Lines(string(out.Stdout)) {
		if id, ours := strings.CutPrefix(strings.TrimSpace(line), prefix); ours {
			ids = append(ids, id)
		}
	}
	return ids, nil
}
