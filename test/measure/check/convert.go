package check

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/test/measure/model"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// unwrittenKey is a key that no client writes.
const unwrittenKey = "(another key)"

// modelled converts a recorded operation to one of the model.
func modelled(o *Operation) (model.Operation, error) {
	m := model.Operation{Client: o.Client, Call: o.Call, Return: o.Return}
	switch o.Outcome {
	case target.Failed:
		m.Outcome = model.NotExecuted
	case target.Unknown:
		m.Outcome = model.Unknown
	}
	for i, op := range o.Steps() {
		step, known := modelledStep(op, o.Expect, o.Answer(i))
		if !known {
			return m, fmt.Errorf("operation %s at %v cannot be checked", op.Kind, o.Call)
		}
		if m.Outcome == model.Succeeded && step.If != model.Always && !o.Answer(i).Met {
			m.Outcome = model.Refused
		}
		m.Steps = append(m.Steps, step)
	}
	for _, r := range surplus(o) {
		m.Steps = append(m.Steps, model.Step{Key: unwrittenKey, Shows: model.ValueBefore, Shown: model.Value{Found: true, Data: string(r.Value)}})
	}
	return m, nil
}

// modelledStep converts an operation on one key. It returns false for other kinds.
func modelledStep(op target.Op, expect []byte, r target.Result) (model.Step, bool) {
	s := model.Step{Key: op.Key, Data: string(op.Value), Delta: op.Delta}
	switch op.Kind {
	case target.Get:
		s.Shows = model.ValueBefore
		s.Shown = model.Value{Found: r.Found, Data: string(r.Value)}
	case target.Set:
		s.Action = model.Set
	case target.Create:
		s.Action = model.Set
		s.If = model.IfEqual
	case target.CompareAndSet:
		s.Action = model.Set
		s.If = model.IfEqual
		s.Expect = model.Value{Found: true, Data: string(expect)}
	case target.Delete:
		s.Action = model.Delete
	case target.Increment:
		s.Action = model.Increment
		s.Shows = model.ValueAfter
		s.Shown = model.Number(r.Number)
	case target.Append:
		s.Action = model.Append
		s.Shows = model.LengthAfter
		s.Length = int(r.Number)
	default:
		return s, false
	}
	return s, true
}

// surplus returns the results of a scan that belong to none of the expected keys.
func surplus(o *Operation) []target.Result {
	if o.Op.Kind != target.ScanPrefix || o.Outcome != target.OK || len(o.Result.Results) < len(o.Op.Ops) {
		return nil
	}
	return o.Result.Results[len(o.Op.Ops):]
}
