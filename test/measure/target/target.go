// Package target gives the load tester access to a key-value store. The store
// can be this cluster, through HTTP or its Go client. It can be a server or a
// cluster with the Redis protocol. For tests, there is a store in memory that
// can be made to fail.
//
// A target never retries an operation that may have been executed, unless the
// store recognizes the retry. So every operation is executed at most once.
package target

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// Kind is the kind of an [Op].
type Kind string

// The kinds. [Target].Supports reports which of them a store has.
const (
	// Get reads a key.
	Get Kind = "get"
	// Set gives a key a value.
	Set Kind = "set"
	// Delete removes a key, which may be absent.
	Delete Kind = "delete"
	// Create sets a key that is absent.
	Create Kind = "create"
	// CompareAndSet sets a key if its current value has the Version.
	CompareAndSet Kind = "compare-and-set"
	// Increment adds Delta to a number. An absent key counts as 0.
	Increment Kind = "increment"
	// Append appends Value to the current value. An absent key counts as empty.
	Append Kind = "append"
	// MGet executes the gets in Ops independently of one another.
	MGet Kind = "mget"
	// Batch executes the gets, sets, deletes, increments and appends in Ops
	// atomically. Their keys must share a {tag}.
	Batch Kind = "batch"
	// Transaction is like Batch, but its keys may be in any partitions.
	Transaction Kind = "transaction"
	// Update is like Transaction, but the client executes Ops itself. It reads the keys, and
	// then writes on the condition that they are unchanged. If the client does not retry
	// a conflict, the outcome is [Failed].
	Update Kind = "update"
	// Scan reads up to Limit keys with the Prefix in key order, starting at Key.
	Scan Kind = "scan"
	// ScanPrefix reads all keys that begin with Key, as of one moment. Key must
	// contain a complete {tag}. Ops has a get for each key that may exist.
	ScanPrefix Kind = "scan-prefix"
)

var kinds = []Kind{Get, Set, Delete, Create, CompareAndSet, Increment, Append, MGet, Batch, Transaction, Update, Scan, ScanPrefix}

// IsRead reports whether operations of this kind have no effect. It returns
// false for a batch, even if that only reads.
func (k Kind) IsRead() bool { return k == Get || k == MGet || k == Scan || k == ScanPrefix }

// IsAtomic reports whether operations of this kind execute their Ops atomically, with one
// result for each.
func (k Kind) IsAtomic() bool { return k == Batch || k == Transaction || k == Update }

// Op is one operation.
type Op struct {
	Kind Kind
	Key  string
	// Value belongs to Set, Create, CompareAndSet and Append.
	Value []byte
	// Delta belongs to Increment.
	Delta int64
	// Version belongs to CompareAndSet. It comes from an earlier Result, and is
	// only compared for equality.
	Version string
	// Prefix and Limit belong to Scan. The prefix keeps a scan within the keys that the user may read.
	Prefix string
	Limit  int
	// Ops belong to MGet, Batch, Transaction, Update and ScanPrefix.
	Ops []Op
}

// IsRead reports whether the operation has no effect.
func (op Op) IsRead() bool { return op.Kind.IsRead() || op.Kind.IsAtomic() && op.only(Get) }

// only reports whether the operation has Ops, and all are of one kind.
func (op Op) only(k Kind) bool {
	return len(op.Ops) > 0 && !slices.ContainsFunc(op.Ops, func(step Op) bool { return step.Kind != k })
}

// Result is the answer to an Op that was executed.
type Result struct {
	// Found reports whether Get found a value.
	Found bool
	// Value is what Get found.
	Value []byte
	// Version identifies the value after Get, Set, Create or CompareAndSet. For a
	// store without versions, it is the value itself.
	Version string
	// Number is the sum after an Increment, or the length after an Append.
	Number int64
	// Met reports whether the condition of Create or CompareAndSet was met. If
	// not, the operation had no effect.
	Met bool
	// Results has one result for each of the Ops, or for each value that Scan
	// found. For ScanPrefix, the results for keys that are not in Ops follow.
	Results []Result
}

// Target is a store under test. It is safe for concurrent use.
type Target interface {
	// Do executes an operation. [OutcomeOf] returns what an error says about the
	// effect. Do waits for an answer until ctx ends or the target's own timeout
	// expires.
	Do(ctx context.Context, op Op) (Result, error)
	// Supports reports whether the store supports a kind of operation.
	Supports(Kind) bool
	// Close closes the connections. No operation may be in flight.
	Close() error
}

// Outcome is what a client knows about the effect of an operation.
type Outcome int

// The outcomes.
const (
	// OK means that the operation was executed.
	OK Outcome = iota
	// Failed means that the operation was certainly not executed, and never will
	// be. This includes reads without an answer, because reads have no effect.
	Failed
	// Unknown means that the operation may have been executed, or may still be.
	Unknown
)

func (o Outcome) String() string { return [...]string{"ok", "failed", "unknown"}[o] }

// FailedError is the error of an operation that was certainly not executed.
type FailedError struct{ Err error }

func (e *FailedError) Error() string { return e.Err.Error() }
func (e *FailedError) Unwrap() error { return e.Err }

// OutcomeOf returns the outcome for an error of [Target].Do. The outcome is
// [Unknown] if the error proves nothing.
func OutcomeOf(err error) Outcome {
	if err == nil {
		return OK
	}
	if _, ok := errors.AsType[*FailedError](err); ok {
		return Failed
	}
	return Unknown
}

// ErrUnsupported is returned for an operation that the store does not support.
// The outcome is [Failed].
var ErrUnsupported = errors.New("the store has no such operation")

// ErrUnreachable is returned by [Open] when the store does not answer.
var ErrUnreachable = errors.New("it does not answer")

func failed(err error) error { return &FailedError{err} }

func failedf(format string, args ...any) error { return failed(fmt.Errorf(format, args...)) }

func unsupported(k Kind) error { return failedf("%w: %s", ErrUnsupported, k) }

// inBatch reports whether an operation may be part of a batch.
func (op Op) inBatch() bool {
	switch op.Kind {
	case Get, Set, Delete, Increment, Append:
		return true
	default:
		return false
	}
}
