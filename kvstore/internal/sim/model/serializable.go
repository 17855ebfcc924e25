package model

import "github.com/anishathalye/porcupine"

// MaxKeys is the number of keys that a history with transactions may have.
const MaxKeys = 8

// Serializable checks that a history with transactions is strictly serializable. It must have no
// operation of unknown outcome.
func (m Store) Serializable(history []Operation) porcupine.CheckResult {
	model := porcupine.Model{
		Init: func() any { return cells{} },
		Step: func(s, input, _ any) (bool, any) { return m.explain(s.(cells), input.(*Operation), 0) },
	}
	return check(model, history)
}

// cells is the modelled state of all keys.
type cells [MaxKeys]cell

// explain reports whether an operation can have ended as it did, and returns the state after it. The
// values of its steps from the given one on may have expired. They do so only if the answer or the
// time demands it, because they can still expire later.
func (m Store) explain(before cells, o *Operation, from int) (bool, cells) {
	for i := from; i < len(o.Steps); i++ {
		v := &before[o.Steps[i].Cell]
		if v.must == 0 || o.End < v.may {
			continue
		}
		if o.Call < v.must {
			if ok, after := m.explain(before, o, i+1); ok {
				return true, after
			}
		}
		*v = cell{}
	}
	after := before
	executed, ok := m.change(after[:], o)
	if !executed {
		return ok, before
	}
	return ok, after
}
