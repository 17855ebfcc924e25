package check

import (
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/model"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// A history records the operations of clients and their results, with the times of a single clock.
// history_workload.go has the workloads whose histories are worth checking, in which many clients compete
// for a few keys.

// Forever is the return time of an operation of unknown outcome, because it may
// take effect at any later time.
const Forever = model.Forever

// Operation is one operation as its client saw it.
type Operation struct {
	// Client is the ID of the client. A client has at most one operation in
	// flight. Its ID is not used again after an unknown outcome.
	Client int
	// Call and Return are times since the start of the recorder, on a monotonic
	// clock. Return is Forever if the outcome is unknown.
	Call, Return time.Duration
	Outcome      target.Outcome
	Op           target.Op
	// Expect is the value that belongs to the Version of a compare-and-set.
	Expect []byte
	// Result is the answer, if the outcome is OK.
	Result target.Result
	// Err is the text of the error, "" if there was none.
	Err string
	// Final marks a read after the load had ended and the store had recovered.
	Final bool
}

// Steps returns the operations on single keys that an operation consists of.
func (o *Operation) Steps() []target.Op {
	if o.whole() {
		return o.Op.Ops
	}
	return []target.Op{o.Op}
}

// Answer returns the result of step i.
func (o *Operation) Answer(i int) target.Result {
	if !o.whole() {
		return o.Result
	}
	if i < len(o.Result.Results) {
		return o.Result.Results[i]
	}
	return target.Result{}
}

// whole reports whether all Ops of an operation are executed atomically.
func (o *Operation) whole() bool { return o.Op.Kind.IsAtomic() || o.Op.Kind == target.ScanPrefix }

// Unit returns the unit that an operation belongs to. This is its key, or what the
// keys of a group share: a {tag}, or the text before a #. Units are independent of
// one another.
func (o *Operation) Unit() string {
	key := o.Op.Key
	if o.Op.Kind.IsAtomic() && len(o.Op.Ops) > 0 {
		key = o.Op.Ops[0].Key
	}
	return UnitOf(key)
}

// UnitOf returns the unit that a key belongs to.
func UnitOf(key string) string {
	if begin := strings.IndexByte(key, '{'); begin >= 0 {
		if length := strings.IndexByte(key[begin+1:], '}'); length > 0 {
			return key[begin : begin+length+2]
		}
	}
	name, _, _ := strings.Cut(key, memberMark)
	return name
}
