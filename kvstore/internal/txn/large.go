package txn

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file has the coordinator's side of a large request, whose writes may not fit into one log entry.
// pieces.go has the side of the partitions. For example, a script moves 20,000 jobs of 1 kB to a list:
//
//  1. [Lock] locks all keys, also those in the [Home].
//  2. [Evaluate] runs the script, and appends nothing.
//  3. About twenty [Stage] steps store its writes in pieces, beside the intent on the list.
//  4. [Decide] appends a small decision. Its commit is the commit of the request.
//  5. As many [Finish] steps apply one piece each. The last one also unlocks the list.
//
// So each log entry is an ordinary one, and the writes of other clients pass between them.

const (
	// LargeTimeout is how long a large request may take, with the wait for its turn. A request for keys
	// that a large one has locked may wait as long.
	LargeTimeout = time.Minute
	// windowBytes limits the pieces of one request that are under way together. The partitions of a node
	// share one log, so the write of another client may have to wait for them.
	windowBytes = 2 << 20
)

// ErrBehindLarge ends the wait for a key that a large request has locked. Nothing was executed. The node
// of the client then repeats the request, and gives it more time than the usual timeout.
var ErrBehindLarge = api.Errorf(api.CodeUnavailable, "a large request has locked the keys, and this one was not executed: retry").
	With("reason", api.ReasonBehindLarge)

// IsBehindLarge reports whether err is [ErrBehindLarge], or a copy that has come from another node.
func IsBehindLarge(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["reason"] == api.ReasonBehindLarge
}

var errBusyWithLarge = ErrBusy.With("holder", "large")

// errBusy returns the [ErrBusy] for a waiter that may not wait.
func (w *Waiter) errBusy() error {
	if w.behindLarge {
		return errBusyWithLarge
	}
	return ErrBusy
}

// IsBusyWithLarge reports whether err is an [ErrBusy] for keys that a large request has locked.
func IsBusyWithLarge(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["holder"] == errBusyWithLarge.Details["holder"]
}

var errLostLock = api.Errorf(api.CodeUnavailable, "the large request has lost a lock, and was not executed: retry")

// decideLarge takes the place of a single [Decide] for a large request. remote has all its keys. It
// returns the Decide with its outcome, or the earlier step that has failed.
func (c *coordinator) decideLarge(id ID, remote map[string]*command.Remote) *Step {
	draft := c.requests.Draft(remote)
	evaluate := &Step{Kind: Evaluate, Partition: id.Home, Plan: draft.Plan(), Large: true, id: id}
	c.cluster.Do(evaluate)
	if evaluate.Err != nil {
		return evaluate
	}

	local, writeSets := sortWrites(draft.Effects, remote)
	draft.Effects, writeSets = c.keepAtHome(local, writeSets)
	if failed := c.stage(id, writeSets); failed != nil {
		return failed
	}

	decide := &Step{Kind: Decide, Partition: id.Home, Plan: draft.Commit(), Large: true, id: id, group: c.group, writeSets: writeSets}
	c.cluster.Do(decide)
	return decide
}

// keepAtHome spares the staging of the writes in the [Home], if they fit into the entry that commits the
// request. So a SET of one large value logs that value once. local are the effects that this entry has
// anyway. keepAtHome returns all its effects, and the write sets that must be staged.
func (c *coordinator) keepAtHome(local []effect.Effect, writeSets []writeSet) ([]effect.Effect, []writeSet) {
	direct := slices.Clone(local)
	var elsewhere []writeSet
	for _, s := range writeSets {
		if s.partition == c.table.partition {
			direct = append(direct, s.effects...)
		} else {
			elsewhere = append(elsewhere, s)
		}
	}
	if len(command.CutPieces(direct, c.requests.Limits().Piece)) > 1 {
		return local, writeSets
	}
	return direct, elsewhere
}

// stage stores the effects of each write set in its partition, and replaces them with the size of their
// largest piece. It returns nil when all pieces are committed, and otherwise a step that has failed.
func (c *coordinator) stage(id ID, writeSets []writeSet) (failed *Step) {
	var first []*Step
	after := map[*Step]*Step{}
	for i := range writeSets {
		steps := c.stageSteps(id, &writeSets[i])
		first = append(first, steps[0])
		for k := range len(steps) - 1 {
			after[steps[k]] = steps[k+1]
		}
	}
	doPaced(c.cluster, first, func(done *Step) *Step {
		if done.Err == nil && !done.confirmed {
			done.Err = errLostLock
		}
		if done.Err != nil {
			failed = done
		}
		if failed != nil {
			return nil
		}
		return after[done]
	})
	return failed
}

// stageSteps moves the effects of a write set into [Stage] steps, one for each piece.
func (c *coordinator) stageSteps(id ID, s *writeSet) (steps []*Step) {
	for i, effects := range command.CutPieces(markersLast(s.effects), c.requests.Limits().Piece) {
		step := newStep(Stage, s.partition, id, nil, 0, &c.requests.Needs)
		step.Large = true
		step.position = s.intent
		step.effects = effects
		step.pieceIndex = i
		step.pieceBytes = effect.Size(effect.Entry{Effects: effects})
		s.pieceBytes = max(s.pieceBytes, step.pieceBytes)
		steps = append(steps, step)
	}
	s.effects = nil
	return steps
}

// markersLast moves the writes of the markers of collections behind all others. It reuses the memory of
// effects. A marker can say that pages are unused, and the purge then deletes them without waiting for
// any lock. Pages that a later piece wrote would stay for ever.
func markersLast(effects []effect.Effect) []effect.Effect {
	var markers []effect.Effect
	others := effects[:0]
	for _, e := range effects {
		if e.Key[0] == pagekey.MarkerSpace {
			markers = append(markers, e)
		} else {
			others = append(others, e)
		}
	}
	return append(others, markers...)
}

// nextFinish returns the step again if it is a [Finish] that has left staged writes, and otherwise nil.
func nextFinish(done *Step) *Step {
	if done.Kind == Finish && done.Err == nil && done.hasMore {
		return done
	}
	return nil
}

// doPaced executes steps, but no more at once than have [windowBytes] of pieces. Steps without pieces all
// run at once. It calls next for each step that has its answer, and also executes the step that next
// returns, if any.
func doPaced(cluster Cluster, steps []*Step, next func(done *Step) *Step) {
	waiting := slices.Clip(steps)
	for len(waiting) > 0 {
		count, bytes := 0, 0
		for count < len(waiting) && bytes < windowBytes {
			bytes += waiting[count].pieceBytes
			count++
		}
		window := waiting[:count]
		waiting = waiting[count:]
		cluster.Do(window...)
		for _, done := range window {
			if step := next(done); step != nil {
				waiting = append(waiting, step)
			}
		}
	}
}
