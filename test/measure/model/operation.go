// Package model says what the clients of a key-value store may see. [Check] searches for an order of
// their operations in which a store that executes one at a time gives the same responses.
//
// An operation may use several keys, so a linearizable history is also strictly serializable.
// The load tester, the campaigns and the simulator of the store all convert their histories to
// these operations.
package model

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Forever is the return time of an operation that may take effect at any later time.
const Forever = time.Duration(math.MaxInt64)

// Operation is an atomic request of a client, with the response that the client saw.
type Operation struct {
	// Client chooses the line of the operation in a drawing. It has no effect on the check.
	Client int
	// Call and Return are times on one clock. The operation takes effect between them.
	Call, Return time.Duration
	Outcome      Outcome
	Steps        []Step
}

// Outcome is how an operation ended.
type Outcome uint8

const (
	// Succeeded means that all steps were executed.
	Succeeded Outcome = iota
	// Refused means that the condition of a step was not met, so no step had an effect.
	Refused
	// Unknown means that the client got no response. The model executes such an operation if its
	// conditions are met. To allow that it never has an effect, set its Return to [Forever].
	Unknown
	// NotExecuted means that the operation certainly had no effect.
	NotExecuted
)

func (o Outcome) String() string {
	return [...]string{"succeeded", "refused", "unknown", "not executed"}[o]
}

// Step is the part of an operation that concerns one key.
type Step struct {
	Key string
	// If is the condition of the step. Expect belongs to [IfEqual].
	If     Condition
	Expect Value

	Action Action
	// Data belongs to [Set] and [Append], and Delta to [Increment].
	Data  string
	Delta int64
	// Expiry belongs to [Set] and [Expire]. With KeepExpiry, they leave the key's expiry as it is.
	Expiry     Window
	KeepExpiry bool

	// Shows says what the response has revealed about the key, in Shown or in Length. It counts only
	// if the operation has succeeded.
	Shows  Observation
	Shown  Value
	Length int
}

// Condition is what a step demands of the value of its key.
type Condition uint8

// The conditions.
const (
	Always Condition = iota
	// IfEqual demands [Step].Expect, which may be the absent value.
	IfEqual
	IfPresent
)

// Action is what a step does to its key.
type Action uint8

// The actions. An absent key counts as 0 for Increment, and as empty for Append. Expire ignores it.
const (
	Get Action = iota
	Set
	Delete
	Increment
	Append
	Expire
)

func (a Action) String() string {
	return [...]string{"get", "set", "delete", "increment", "append", "expire"}[a]
}

// Observation is what a response reveals about a key.
type Observation uint8

const (
	// Nothing is a plain acknowledgement.
	Nothing Observation = iota
	// ValueBefore means that [Step].Shown is the value before the step.
	ValueBefore
	// ValueAfter means that [Step].Shown is the value after the step.
	ValueAfter
	// Presence means that only [Step].Shown.Found is known.
	Presence
	// LengthAfter means that [Step].Length is the length of the value after the step.
	LengthAfter
)

// Value is the value of a key. The zero value is that of an absent key.
type Value struct {
	Found bool
	Data  string
}

// Number returns the value that [Increment] stores for n.
func Number(n int64) Value { return Value{Found: true, Data: strconv.FormatInt(n, 10)} }

func (v Value) String() string {
	if !v.Found {
		return "nothing"
	}
	return strconv.Quote(v.Data)
}

// Window is the time in which a value expires. It is a range, because the clocks of a store differ
// from that of the history. The zero value is that of a value without a TTL.
type Window struct {
	// May is the earliest time at which the value may be gone. From Must on, it must be gone.
	May, Must time.Duration
}

// String describes the steps and the response. It names the keys only if there are several steps.
func (o *Operation) String() string {
	var steps []string
	for _, s := range o.Steps {
		text := s.request()
		if len(o.Steps) > 1 {
			text = s.Key + ": " + text
		}
		if o.Outcome == Succeeded {
			text += s.response()
		}
		steps = append(steps, text)
	}
	text := strings.Join(steps, "; ")
	if o.Outcome != Succeeded {
		text += fmt.Sprintf(" (%s)", o.Outcome)
	}
	return text
}

func (s Step) request() string {
	text := s.Action.String()
	switch s.Action {
	case Set, Append:
		text += fmt.Sprintf(" %q", s.Data)
	case Increment:
		text += fmt.Sprintf(" %d", s.Delta)
	}
	switch s.If {
	case IfEqual:
		text += fmt.Sprintf(" if %v", s.Expect)
	case IfPresent:
		text += " if present"
	}
	return text
}

func (s Step) response() string {
	switch s.Shows {
	case ValueBefore, ValueAfter:
		return fmt.Sprintf(" = %v", s.Shown)
	case Presence:
		return fmt.Sprintf(" = %t", s.Shown.Found)
	case LengthAfter:
		return fmt.Sprintf(" = %d", s.Length)
	default:
		return ""
	}
}
