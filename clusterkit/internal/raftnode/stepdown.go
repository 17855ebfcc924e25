package raftnode

import (
	"errors"

	"github.com/hashicorp/raft"
)

var errSteppingDown = errors.New("this leader is stepping down")

// StepDown ends this server's leadership of a term. Unlike a transfer, it sends nothing: the other
// servers miss the heartbeats, and hold an election.
func (t *Transport) StepDown(term uint64) { t.resignedTerm.Store(term) }

// mustStepDown reports whether this server may no longer act as the leader of a term.
func (t *Transport) mustStepDown(term uint64) bool {
	return t.pauses.observe(term) || term != 0 && term == t.resignedTerm.Load()
}

// depose responds to a request of this leader in a way that makes Raft step down.
func depose(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		return errSteppingDown // any response would renew the leader's lease
	}
	*resp = raft.AppendEntriesResponse{Term: args.Term + 1}
	return nil
}
