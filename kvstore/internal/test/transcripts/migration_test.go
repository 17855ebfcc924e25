package transcripts

import (
	"fmt"
	"maps"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// This file stands in for the RPCs of the engine's packages copies and repair. The production
// code decides when a snapshot or a comparison is needed, and what follows from it.

func (n *node) requestSnapshot(source *node) {
	n.cluster.sendRPC(n.name, source.name, "SnapshotRequest", func() { source.sendSnapshot(n) }, n.replica.SnapshotFailed)
}

func (n *node) sendSnapshot(to *node) {
	at := n.replica.CommitPosition()
	items := maps.Clone(n.items)
	text := fmt.Sprintf("Snapshot at=%s %s", formatPosition(at), formatItems(items))
	n.cluster.sendRPC(n.name, to.name, text, func() { to.installSnapshot(at, items) }, to.replica.SnapshotFailed)
}

func (n *node) installSnapshot(at partition.Position, items map[string]command.Item) {
	n.print("install snapshot at=%s", formatPosition(at))
	n.items = items
	n.digests[at.LSN] = digestOf(items)
	n.dirty.Replaced(at.LSN)
	n.replica.SnapshotLoaded(at)
	n.process()
}

func digestOf(items map[string]command.Item) uint64 { return checksum([]byte(formatItems(items))) }

// digestRequest is a primary's request for the digest of a learner's data at an LSN.
type digestRequest struct {
	partition.Verify
	from *node
}

func (r digestRequest) fail() { r.from.replica.Verified(r.Verify, partition.Undecided) }

func (n *node) requestDigest(v partition.Verify) {
	request := digestRequest{v, n}
	learner := n.cluster.nodes[v.Member.Node]
	n.cluster.sendRPC(n.name, learner.name, fmt.Sprintf("DigestRequest lsn=%d", v.At), func() {
		learner.digestRequests = append(learner.digestRequests, request)
		learner.serveDigests()
	}, request.fail)
}

// serveDigests responds to the requests whose LSN this node has committed. The others keep waiting.
func (n *node) serveDigests() {
	var waiting []digestRequest
	for _, r := range n.digestRequests {
		digest, ok := n.digests[r.At]
		if !ok {
			waiting = append(waiting, r)
			continue
		}
		text := fmt.Sprintf("Digest lsn=%d %08x", r.At, digest)
		n.cluster.sendRPC(n.name, r.from.name, text, func() { r.from.compareDigest(r.Verify, digest) }, r.fail)
	}
	n.digestRequests = waiting
}

func (n *node) compareDigest(v partition.Verify, digest uint64) {
	own := n.digests[v.At]
	n.print("compare digests: %s=%08x %s=%08x", n.name, own, v.Member.Node, digest)
	verdict := partition.Different
	if digest == own {
		verdict = partition.Equal
	}
	n.replica.Verified(v, verdict)
	n.process()
}
