package primary

import (
	"strconv"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
)

// evaluator runs the commands of one attempt. It is the [command.Source] for the committed state.
// Evaluators are pooled, because their memory is large compared with a small request.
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

// close releases the evaluator. The effects must have been encoded by then.
func (e *evaluator) close() {
	e.attempt = nil
	evaluators.Put(e)
}

func (e *evaluator) evaluate() (execute.Execution, error) {
	a := e.attempt
	now := command.Time{Clock: a.Clock.Now(), DayOffset: a.Clock.DayOffset(), Seed: a.Partition.nextSeed(a.epoch)}
	return e.commands.Evaluate(a.Plan, now, &a.Partition.pending, e, a.Replies)
}

// Item implements [command.Source].
func (e *evaluator) Item(key []byte, want command.Want) (command.Item, error) {
	return e.attempt.Keys.Item(key, want)
}

// Absence implements [command.Source]. The word has the epoch, because this node does not know what
// other primaries have written.
func (e *evaluator) Absence(key []byte) string {
	a := e.attempt
	number := a.Partition.absences.of(key)
	return strconv.FormatUint(a.epoch, 10) + "-" + strconv.FormatUint(number, 10)
}
