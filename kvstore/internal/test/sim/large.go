package sim

import (
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file runs requests as large ones, and has the checks for that. The requests are the usual ones, and
// the limits are tiny instead.

// serveLarge executes a request as a large one, each of whose writes is a piece. Like the server, it may
// first try within limits that the request exceeds.
func (t *task) serveLarge(request *command.Request, o *operation, deadline time.Duration) ([]message.Reply, error) {
	if t.c.chance(0.3) {
		tooLow := limits.Small
		tooLow.Written = 0
		t.limit(request, tooLow)
		replies, err := t.serveRequest(request, o, deadline)
		if !command.Outgrown(err) {
			return replies, err
		}
	}
	repeated := request.Request
	repeated.Large = true
	large := new(command.Request)
	if err := large.Parse(repeated, nil); err != nil {
		t.c.violate(Start, "%+v is invalid as a large request: %v", o.batch, err)
	}
	tinyPieces := limits.Large
	tinyPieces.Piece = 1
	t.limit(large, tinyPieces)
	return t.serveRequest(large, o, deadline)
}

func (t *task) limit(request *command.Request, to limits.Request) {
	if err := request.LimitTo(&to); err != nil {
		t.c.violate(Start, "%q exceeds its limits: %v", request.Commands, err)
	}
}

// commandWrites returns what the commands of a request have set, before package txn saw it. For a large
// request, one step runs the commands, and a later one commits them.
func (e *env) commandWrites() []write {
	drafts := e.task.c.drafts
	switch work := e.attempt.Plan.Work.(type) {
	case *command.Draft:
		drafts[work] = writesOf(work.Effects)
		return nil
	case *command.Commit:
		return drafts[(*command.Draft)(work)]
	default:
		return writesOf(e.attempt.Result().Effects())
	}
}

// takesWholeSnapshot reports whether a scan may use the present keys of its primary as its snapshot, as
// package replica decides it. since is the committed LSN from before.
func (t *task) takesWholeSnapshot(epoch, since uint64) bool {
	n := t.node
	at := place{part: n.w.partition, at: partition.Position{LSN: n.committed}}
	t.preempt()
	table := n.primary.Loaded(epoch)
	if table == nil || !table.WholeSince(since, func([]byte) bool { return true }) {
		t.c.count(tornSnapshots)
		return false
	}
	t.c.snapshots = append(t.c.snapshots, at)
	return true
}

// checkSnapshots checks that the snapshot of a partition has all that a request has written there, or
// nothing. lsns has the position of each write.
func (c *cluster) checkSnapshots(lsns map[write]uint64) {
	for _, s := range c.snapshots {
		for _, a := range c.attempts {
			has, lacks := false, false
			for _, w := range a.writes {
				if w.partition() == s.part {
					has = has || lsns[w] <= s.at.LSN
					lacks = lacks || lsns[w] > s.at.LSN
				}
			}
			if has && lacks {
				c.violate(Atomicity, "the snapshot of partition %d at lsn %d has a part of %v", s.part, s.at.LSN, a.op)
			}
		}
	}
}
