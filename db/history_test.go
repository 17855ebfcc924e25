package db_test

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// history has the calls of a campaign, each with one step. All written values are unique.
type history struct {
	// clock orders the calls and returns, which may share one instant of virtual time.
	clock atomic.Int64

	mu       sync.Mutex
	byKey    map[string][]model.Operation
	outcomes [model.NotExecuted + 1]int
}

func (h *history) now() time.Duration { return time.Duration(h.clock.Add(1)) }

// valueOf returns the value of the model for data of a campaign, in which "" stands for no value.
func valueOf(data string) model.Value { return model.Value{Found: data != "", Data: data} }

func readStep(key, seen string) model.Step {
	return model.Step{Key: key, Shows: model.ValueBefore, Shown: valueOf(seen)}
}

// record makes a call, which returns what it has tried.
func (h *history) record(t *testing.T, call func() (model.Step, error)) {
	began := h.now()
	step, err := call()
	op := model.Operation{Call: began, Return: h.now(), Steps: []model.Step{step}}
	switch unknown := errors.Is(err, clusterkit.ErrUnknown); {
	case err == nil:
	case unknown == errors.Is(err, clusterkit.ErrUnavailable), unknown && step.Action == model.Get:
		t.Errorf("%+v has an error of the wrong kind: %v", step, err)
		return
	case unknown:
		op.Outcome = model.Unknown
		op.Return = model.Forever
	default:
		op.Outcome = model.NotExecuted
	}
	h.add(op)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.outcomes[op.Outcome]++
}

func (h *history) add(op model.Operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	key := op.Steps[0].Key
	h.byKey[key] = append(h.byKey[key], op)
}

func (h *history) check(t *testing.T) {
	t.Logf("%d operations have succeeded, %d have an unknown outcome, and %d were not executed",
		h.outcomes[model.Succeeded], h.outcomes[model.Unknown], h.outcomes[model.NotExecuted])
	if h.outcomes[model.Succeeded] < 100 {
		t.Error("too few operations have succeeded")
	}
	for key, operations := range h.byKey {
		if err := model.Check(withoutUnobserved(operations), 0); err != nil {
			t.Errorf("the history of %s is not linearizable: %v", key, err)
			for _, op := range operations {
				t.Logf("%d to %d: %v", op.Call, op.Return, &op)
			}
		}
	}
}

// withoutUnobserved drops the operations with an unknown outcome that cannot explain any read. That
// does not change the verdict, but each of them would double the time of the search.
func withoutUnobserved(operations []model.Operation) []model.Operation {
	seen := map[string]bool{}
	for _, op := range operations {
		switch step := op.Steps[0]; {
		case op.Outcome == model.NotExecuted:
		case step.If == model.IfEqual:
			seen[step.Expect.Data] = true
		case step.Shows == model.ValueBefore:
			seen[step.Shown.Data] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(operations), func(op model.Operation) bool {
		step := op.Steps[0]
		changesNothing := step.If == model.IfEqual && step.Expect.Data == step.Data
		return op.Outcome == model.Unknown && (!seen[step.Data] || changesNothing)
	})
}
