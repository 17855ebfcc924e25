// Package model says what the clients of a simulation may see. It checks their histories against a
// store that executes one operation at a time.
package model

import (
	"math"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Forever is the end time of operations of unknown outcome.
const Forever = time.Duration(math.MaxInt64)

// Operation is a request of a client, with the answer that the client saw.
type Operation struct {
	Steps   []Step
	Outcome Outcome
	// Results has one result for each step if the operation has succeeded.
	Results   []api.Result
	Call, End time.Duration
}

// Step is one command of an operation.
type Step struct {
	api.Command
	// Cell is the index of the key among the keys of the history.
	Cell int
	// Expect is the value at the version that the condition names.
	Expect string
}

// Outcome is how an operation ended.
type Outcome uint8

const (
	// Succeeded means that the operation was executed and answered.
	Succeeded Outcome = iota
	// Refused means that a condition was not met.
	Refused
	// Unknown means that the operation was executed, will be executed, or never will be.
	Unknown
	// NotExecuted means that the operation certainly had no effect.
	NotExecuted
)

// Store is the model of the store.
type Store struct {
	// ExpiryWindow returns the earliest time at which a value may have expired, and the time by which
	// it must have. The value was written between call and end.
	ExpiryWindow func(call, end, ttl time.Duration) (may, must time.Duration)
}

// Linearizable checks a history of at most two keys. If expires is set, the first key may have a
// time to live.
func (m Store) Linearizable(history []Operation, expires bool) porcupine.CheckResult {
	return check(m.model(expires), history)
}

// check searches for an order of the operations that explains their answers.
func check(model porcupine.Model, history []Operation) porcupine.CheckResult {
	events := make([]porcupine.Operation, len(history))
	for i := range history {
		o := &history[i]
		events[i] = porcupine.Operation{ClientId: i, Input: o, Call: int64(o.Call), Return: int64(o.End)}
	}
	return porcupine.CheckOperationsTimeout(model, events, time.Minute)
}
