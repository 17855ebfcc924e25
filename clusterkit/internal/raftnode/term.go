package raftnode

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// maxTermLead limits how far the term of a message may be ahead of this server's. The term
// rises by one with each election. If a server accepted the greatest term, no later one
// could be elected, and the cluster would have no leader for good.
const maxTermLead = 1 << 20

// isClockTerm reports whether a term can be a Unix time in milliseconds, from 1978 to 2248. See
// [VoteGate.skipTerms]. The range is fixed, so that a server with a wrong clock still accepts its leader.
func isClockTerm(term uint64) bool { return 1<<38 <= term && term < 1<<43 }

// checkTerm returns an error for a term that cannot be right. A server without a term is
// new, and accepts that of its cluster.
func checkTerm(term, current uint64) error {
	if current > 0 && term > current && term-current > maxTermLead && !isClockTerm(term) {
		return fmt.Errorf("term %d cannot be right: the current one is %d", term, current)
	}
	return nil
}

// termOf returns the term of a request.
func termOf(request any) uint64 {
	switch request := request.(type) {
	case *raft.RequestVoteRequest:
		return request.Term
	case *raft.RequestPreVoteRequest:
		return request.Term
	case *raft.AppendEntriesRequest:
		return request.Term
	case *raft.InstallSnapshotRequest:
		return request.Term
	default:
		return 0
	}
}
