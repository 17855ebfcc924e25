package sim

import (
	"math"
	"strconv"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// cell is the modelled value of a key, "" if the key does not exist.
type cell struct {
	value string
	// may is the earliest time at which the value may have expired, must the time
	// by which it must have. Both are 0 if the value never expires.
	may, must time.Duration
}

// state holds the cells of a unit.
type state [2]cell

// forever is the end time of operations of unknown outcome.
const forever = time.Duration(math.MaxInt64)

// model returns the expected behaviour of a unit's keys, for the
// linearizability check. An operation of unknown outcome takes effect if it
// can. Otherwise the model treats it as never executed. That is always
// possible, because such an operation may come after all others.
func (w *world) model(u *unit) porcupine.Model {
	if u.expires {
		// The answer does not always show whether a value had expired.
		return (&porcupine.NondeterministicModel{
			Init: func() []any { return []any{state{}} },
			Step: func(s, input, _ any) []any {
				var next []any
				for _, n := range w.steps(s.(state), input.(*operation)) {
					next = append(next, n)
				}
				return next
			},
		}).ToModel()
	}
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(s, input, _ any) (bool, any) {
			next, ok := w.apply(s.(state), input.(*operation))
			return ok, next
		},
	}
}

// steps returns the possible states after an operation. There can be two,
// because a value may or may not have expired before the operation.
func (w *world) steps(s state, o *operation) (next []state) {
	before := s[0]
	if before.must == 0 {
		if n, ok := w.apply(s, o); ok {
			next = append(next, n)
		}
		return next
	}
	if o.call < before.must {
		if n, ok := w.apply(s, o); ok {
			next = append(next, n)
		}
	}
	if o.end >= before.may {
		s[0] = cell{}
		if n, ok := w.apply(s, o); ok && (len(next) == 0 || next[0] != n) {
			next = append(next, n)
		}
	}
	return next
}

// apply returns the state after an operation, and whether the operation can
// have ended as it did.
func (w *world) apply(before state, o *operation) (after state, ok bool) {
	after = before
	executed, ok := w.change(after[:], o)
	if !executed {
		return before, ok
	}
	return after, ok
}

// change is like apply, for any number of cells. The caller drops the changed
// cells unless the operation is executed.
func (w *world) change(cells []cell, o *operation) (executed, ok bool) {
	for i := range o.steps {
		s := &o.steps[i]
		c := &cells[s.cell]
		if !s.met(c.value) {
			return false, o.outcome != succeeded
		}
		if o.outcome == succeeded && !s.answered(c.value, &o.results[i]) {
			return false, false
		}
		w.effect(s, c, o)
	}
	return true, o.outcome != refused
}

// met reports whether the condition of a step is met.
func (s *step) met(value string) bool {
	switch s.If {
	case api.IfAbsent:
		return value == ""
	case api.IfPresent:
		return value != ""
	case api.IfVersion:
		return value == s.expect
	default:
		return true
	}
}

// answered reports whether a step on a value can have returned the result.
func (s *step) answered(value string, r *api.Result) bool {
	switch s.Op {
	case api.OpGet:
		return r.Found == (value != "") && string(r.Value) == value
	case api.OpSet, api.OpDelete:
		return !s.Report || r.Found == (value != "") && string(r.Value) == value
	case api.OpIncrement:
		return r.Number == number(value)+s.Delta
	case api.OpAppend:
		return string(r.Value) == value+string(s.Value)
	default:
		return r.Found == (value != "")
	}
}

func number(value string) int64 {
	n, _ := strconv.ParseInt(value, 10, 64) // "" is 0
	return n
}

// effect applies a step to a cell.
func (w *world) effect(s *step, c *cell, o *operation) {
	switch s.Op {
	case api.OpSet:
		c.value = string(s.Value)
		if !s.KeepTTL {
			w.expire(s, c, o)
		}
	case api.OpDelete:
		*c = cell{}
	case api.OpIncrement:
		c.value = strconv.FormatInt(number(c.value)+s.Delta, 10)
	case api.OpAppend:
		c.value += string(s.Value)
	case api.OpExpire:
		if c.value != "" {
			w.expire(s, c, o)
		}
	}
}

func (w *world) expire(s *step, c *cell, o *operation) {
	c.may, c.must = 0, 0
	if s.TTL == 0 {
		return
	}
	c.may, c.must = w.expiryWindow(o.call, o.end, time.Duration(s.TTL)*time.Millisecond)
	if o.end == forever {
		c.must = forever
	}
}
