package execute

import (
	"strconv"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// evaluator runs the commands of one [Attempt]. It also implements [command.Source], through which
// the commands read the committed keys. Evaluators are pooled, because their buffers are large
// compared with a small request.
type evaluator struct {
	commands command.Evaluator
	attempt  *Attempt
}

var evaluators = sync.Pool{New: func() any { return new(evaluator) }}

func newEvaluator(a *Attempt) *evaluator {
	e, _ := evaluators.Get().(*evaluator)
	e.attempt = a
	return e
}

// close returns the evaluator to the pool. The effects of its request are in the evaluator's
// buffers, so the caller must have copied them with [Log.Encode] by then.
func (e *evaluator) close() {
	e.attempt = nil
	evaluators.Put(e)
}

// runPlan runs the plan against the committed keys with the pending writes on top.
func (e *evaluator) runPlan() (command.Execution, error) {
	a := e.attempt
	now := command.Time{Clock: a.Clock.Now(), DayOffset: a.Clock.DayOffset(), Seed: a.Partition.nextSeed(a.epoch)}
	e.commands.SeesPending = a.Barrier != nil
	result, err := e.commands.Evaluate(a.Plan, now, &a.Partition.pending, e, a.Replies)
	if err != nil && a.Log.Serving() != a.epoch {
		// The pending writes were dropped when this node stopped being the primary. A collection, such as
		// a hash, may be stored under several keys. The evaluation may have read some with these writes
		// and some without, and then wrongly reported the collection as corrupt.
		return result, ErrNotServing
	}
	return result, err
}

// Item implements [command.Source].
func (e *evaluator) Item(key []byte, want command.Want) (command.Item, error) {
	return e.attempt.Keys.Item(key, want)
}

// Absence implements [command.Source]. It returns what WATCH uses in place of a version for an
// absent key, such as "8-3": the epoch, and the key's number in [Absences]. The epoch makes the
// result differ after a failover, because this node does not know what other primaries have written
// and deleted.
func (e *evaluator) Absence(key []byte) string {
	a := e.attempt
	number := a.Partition.absences.of(key, a.kind.mayWatch())
	return strconv.FormatUint(a.epoch, 10) + "-" + strconv.FormatUint(number, 10)
}
