package primary

import (
	"strconv"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
)

// evaluator runs the commands of one [Attempt]. It also implements [command.Source], through which
// the commands read the committed keys. Evaluators are pooled, because their buffers are large
// compared with a small request.
type evaluator struct {
	commands execute.Evaluator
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

func (e *evaluator) evaluate() (execute.Execution, error) {
	a := e.attempt
	now := command.Time{Clock: a.Clock.Now(), DayOffset: a.Clock.DayOffset(), Seed: a.Partition.nextSeed(a.epoch)}
	e.commands.SeesPending = a.FollowsWrite
	return e.commands.Evaluate(a.Plan, now, &a.Partition.pending, e, a.Replies)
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
	isWatch := a.Step == nil // a step of a transaction fetches the key, or checks an earlier stamp
	number := a.Partition.absences.of(key, isWatch)
	return strconv.FormatUint(a.epoch, 10) + "-" + strconv.FormatUint(number, 10)
}
