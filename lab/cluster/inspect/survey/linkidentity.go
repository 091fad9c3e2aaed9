package survey

import (
	"context"
	"net/http"
	"strings"
)

// answerer says which member of a cluster answers at a peer URL.
type answerer int

const (
	unknownMember answerer = iota
	thePeer
	anotherMember
)

// identify asks for a raft stream in the peer's own name, since no page of the peer port has the member ID. Only the peer itself has no
// peer with that ID. Any other member finds that the request names no recipient, so no stream is ever opened.
func (p linkProbe) identify(ctx context.Context, url string) answerer {
	var own peerCredentials
	var err error
	if isHTTPS(url) {
		own, err = p.from.credentials()
	}
	peer := p.to.Record
	if err != nil || peer.Member == "" {
		return unknownMember
	}

	header := http.Header{}
	header.Set("X-Etcd-Cluster-ID", peer.Cluster)
	header.Set("X-Server-Version", "3.4.0") // All releases accept these two versions.
	header.Set("X-Min-Cluster-Version", "3.0.0")
	switch reply := p.from.get(ctx, url, "/raft/stream/message/"+peer.Member, header, own.pair, p.limit); strings.TrimSpace(reply.text) {
	case "error sender not found":
		return thePeer
	case "to field mismatch":
		return anotherMember
	}
	return unknownMember
}
