package command

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Plan is one piece of work for the primary of a partition, such as the request of a client or the
// deletion of expired values. Every plan takes the same write procedure. The primary latches the
// plan's keys, which locks them briefly in memory. It then evaluates the work, and appends the
// resulting writes, its effects, as one log entry.
//
// Each kind of [Work] has a method Plan that makes one. For example, the plan of "SET a 1" has the key
// a, is marked Writes and Adds, and has a [Request] as its work.
type Plan struct {
	Needs
	Work Work
	// Host is filled in by the node that evaluates the plan.
	Host Host
}

// Needs is what a plan needs from its partition before it can be evaluated: keys and disk space.
type Needs struct {
	// Keys are the keys that the work uses in this partition, without their database, and perhaps with
	// duplicates. The primary latches them, and waits while a transaction has locked one of them.
	Keys [][]byte
	// Writes is set if the work may change a key. Without it, the work may still delete values that
	// have expired.
	Writes bool
	// Adds is set if the work may store more data, as SET does. Rewrites is set if it may store the
	// same data again, as EXPIRE does. As a disk fills up, the node first rejects work that adds, then
	// work that rewrites, and deletions last.
	Adds, Rewrites bool
	// Moves is set if the work may move an element to another key, as LMOVE does. That counts as a
	// deletion if both keys are on the same disks, and otherwise as a rewrite.
	Moves bool
}

// Work is what a plan does when it is evaluated. Each kind has its own file:
//
//	[Request]    runs the commands of a client
//	[Group]      runs the requests of a transaction, whose keys are in several partitions
//	[Fetch]      reads keys for a transaction that another partition evaluates
//	[PageFetch]  reads pages of a collection for such a transaction
//	[PageBatch]  reads pages of many collections at once
//	[Draft]      runs a large request, and keeps its writes out of the log
//	[Commit]     appends those writes of a draft that commit it
//	[Piece]      reads some staged writes of a large request, so that they can be applied
//	[Sweep]      deletes values that have expired
//	[Abandon]    marks the pages that no collection uses any more
//	[Purge]      deletes such pages
//	[Repair]     moves pages that release 0.3.0 has stored under a wrong key
type Work interface {
	// evaluate does the work in a new [Tx]. It appends the replies, if there are any, to dst.
	evaluate(tx *Tx, dst []reply) (Outcome, error)
}

// Host is what the commands of a [Plan] need from the node that evaluates them.
type Host struct {
	// Scripts runs Lua scripts, and Methods the methods of an application's objects. If one of them is
	// nil, the commands that need it are rejected.
	Scripts Scripts
	Methods Methods
	// Memory counts what the evaluation reads, and keeps counting its result. It is nil for work that the
	// quota does not limit, such as the steps of a large request.
	Memory *admission.Claim
	// Scratch, if set, is the memory for the values that are read, and for the lists in the replies. Only
	// an evaluation whose effects are dropped may have one.
	Scratch *message.Scratch
	// OnFollowers is set if keys may be read from followers. A command that needs the primary then ends the
	// evaluation with [ErrNeedsPrimary].
	OnFollowers bool
}

// ErrNeedsPrimary ends an evaluation with [Host.OnFollowers]. Nothing was executed.
var ErrNeedsPrimary = errors.New("the command needs the primary of its key")

// Requests yields the requests of clients that the plan executes: one for a [Request], the members
// of a [Group], and none for the store's own work.
func (p *Plan) Requests(yield func(*Request) bool) {
	switch work := p.Work.(type) {
	case *Request:
		yield(work)
	case *Commit:
		yield(work.group.Members[0])
	case *Group:
		for _, member := range work.Members {
			if !yield(member) {
				return
			}
		}
	}
}

// HasPermit reports whether the sender of one of the plan's requests can revoke it: see [message.Permit].
func (p *Plan) HasPermit() bool {
	for request := range p.Requests {
		if request.Permit != nil {
			return true
		}
	}
	return false
}

// Touched returns all keys that the primary must latch for the plan. These are [Needs.Keys], and the keys
// of the idempotency records of its requests. So a request and its retry are never evaluated at the same
// time, and the later one finds the record of the earlier one.
func (p *Plan) Touched() [][]byte {
	keys := slices.Clip(p.Keys)
	for request := range p.Requests {
		if request.record.key != nil {
			keys = append(keys, request.record.key[1:])
		}
	}
	return keys
}

// Owner returns the name under which the plan may use keys that a client has reserved, or "". See
// [Request.Owner].
func (p *Plan) Owner() string {
	switch work := p.Work.(type) {
	case *Request:
		return work.Owner()
	case *Group:
		return work.Owner()
	default:
		return ""
	}
}
