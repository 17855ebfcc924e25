package command

import (
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// This file has the work for large requests, whose writes may not fit into one log entry. Package txn
// executes each as a transaction that locks all its keys, and then takes three steps:
//
//  1. A [Draft] runs the commands, and keeps their writes in memory. The transaction stages these: it
//     cuts them into pieces ([CutPieces]), and stores each piece as a value that clients do not see.
//  2. A [Commit] appends the entry that commits the transaction.
//  3. Each [Piece] is read again, and its writes are applied by a log entry of their own.

// LimitTo gives a large request the limits of this node, which are lower if the node has little memory.
// It returns an error if the arguments exceed them.
func (r *Request) LimitTo(lower *limits.Request) error {
	r.limits = lower
	return r.checkSize()
}

// willGrow reports whether the node of the client retries the request as a large one, if it gets err.
func (tx *Tx) willGrow(err error) bool {
	return Outgrown(err) && tx.request.MayGrow()
}

// Draft is the work that runs the commands of a large request, and appends nothing to the log. All keys
// of the request are locked, so its result stays valid.
type Draft struct {
	group *Group
	// Effects are the writes of the commands. Those that remain here when [Draft.Commit] is called go
	// into the entry that commits the request.
	Effects   []effect.Effect
	responses []Response
	changes   bool
}

// Draft returns the work that evaluates a large group. remote has all its keys by name, as their
// primaries have reported them.
func (g *Group) Draft(remote map[string]*Remote) *Draft {
	work := *g
	work.remote = remote
	return &Draft{group: &work}
}

// Plan returns the plan that fills in the draft. It needs no latch, because the keys are locked.
func (d *Draft) Plan() Plan { return Plan{Work: d} }

func (d *Draft) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	// The effects point into the Tx that has made them. They outlive this call, and tx will be reused.
	own := *tx
	outcome, err := d.group.evaluate(&own, nil)
	d.group.remote = nil // frees the fetched values
	d.Effects = outcome.Effects
	d.responses = outcome.Responses
	d.changes = outcome.Changes
	return Outcome{}, err
}

// Commit is the work that ends a [Draft]. Its outcome has the response of the draft, and the effects that
// were not staged.
type Commit Draft

// Commit returns the plan that commits the draft.
func (d *Draft) Commit() Plan {
	plan := Plan{Needs: d.group.Needs, Work: (*Commit)(d)}
	plan.Keys = nil
	return plan
}

func (c *Commit) evaluate(*Tx, []reply) (Outcome, error) {
	// The outcome stays valid even if a value has expired since the draft. Its key is locked, so no other
	// request can have found it expired, and the request takes effect as of the time of the draft.
	return Outcome{Effects: c.Effects, Changes: c.changes, Responses: c.responses, ValidUntil: math.MaxUint64}, nil
}

// CutPieces divides effects into pieces, each of which fits into one log entry. A piece ends with the
// effect that makes it reach pieceBytes, so a large value can make it much longer.
func CutPieces(effects []effect.Effect, pieceBytes int) (pieces [][]effect.Effect) {
	first, size := 0, 0
	for i := range effects {
		size += cost(effects[i])
		if size >= pieceBytes || i == len(effects)-1 {
			pieces = append(pieces, effects[first:i+1:i+1])
			first, size = i+1, 0
		}
	}
	return pieces
}

// Piece is the work that reads one staged piece of the writes of a large request.
type Piece struct {
	// Key is the stored key of the piece. If it is nil, there is nothing to read.
	Key []byte
	// MayBeLost makes a piece that is absent count as empty.
	MayBeLost bool
	// Effects receives the writes in the piece.
	Effects []effect.Effect
}

// Plan returns the plan that fills in the effects. It needs no latch, because a piece never changes.
func (p *Piece) Plan() Plan { return Plan{Work: p} }

func (p *Piece) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	p.Effects = nil
	if p.Key == nil {
		return tx.outcome(nil), nil
	}
	item, err := tx.source.Item(p.Key, Want{Value: true, Latest: true})
	if err != nil {
		return Outcome{}, err
	}
	if !item.Found && p.MayBeLost {
		return tx.outcome(nil), nil
	}
	// The piece is absent if a retry of the same step has just applied it.
	entry, err := effect.Decode(item.Data)
	if err != nil || !item.Found {
		return Outcome{}, api.Errorf(api.CodeUnavailable, "the staged writes %x of a large request are missing or damaged", p.Key)
	}
	p.Effects = entry.Effects
	return tx.outcome(nil), nil
}
