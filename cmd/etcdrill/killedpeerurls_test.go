package main

import (
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// mislist lists m3 where nothing listens. It returns the command that recover offers then.
func mislist(b *raised) []string {
	b.must("do", "member-update", "--member", "m3", "--url", "wrong")
	out, _ := b.command("recover", "--no-backup")
	offered := confirming.FindStringSubmatch(out)
	if offered == nil || !strings.Contains(out, "Correct 1 peer URL") {
		b.t.Fatalf("recover doesn't offer to correct the URL:\n%s", out)
	}
	return strings.Fields(offered[1])
}

// checkListed wants the right URL in the member list, and after a rollback the wrong one.
func checkListed(b *raised, when string) {
	m := b.cluster.Nodes[2]
	list, err := etcd.Members(inTime(b.t), b.cluster, false, b.cluster.Nodes[0])
	listed, isListed := list.Of(m)
	isCorrected := slices.Equal(listed.PeerURLs, []string{m.Etcd.PeerURL})
	if !isListed || isCorrected == b.last().Back {
		b.t.Errorf("%s: m3 is listed at %q, and listens at %s: %v", when, listed.PeerURLs, m.Etcd.PeerURL, err)
	}
}
