// Package message has the form in which every request reaches the store, whichever way it
// came in, and the form of the replies. It also encodes both for package binaryconn, and has the formats
// of scan pages and of the keys of timers.
package message

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// Args are the name of a command and its arguments.
type Args = [][]byte

// Request is a list of commands that are executed atomically. Its answer is an error, or one [Reply]
// for each command.
type Request struct {
	// ID, if set, makes the primary remember its answer. A request with a script cannot have one.
	ID       *api.RequestID
	Commands []Args
	// Database is the database in which the commands begin.
	Database int
	// Channels are the prefixes of the channels on which its scripts may publish. They never change.
	// A sender that sets them publishes the messages in the replies.
	Channels []string
	// Listings has the keys that KEYS returns in its scripts, as package command encodes them. It never
	// changes.
	Listings []byte
	// Prefixes, if set, let the primary add the keys that its scripts use without declaring them. They are
	// the prefixes of the keys that the client may use, and never change.
	Prefixes []string
	// Permit, if set, must still be valid when the request enters a log. It never changes.
	Permit *Permit
	// Large makes the request run within the larger of the two sets of limits: see package limits. The
	// router sets it when the request has exceeded the smaller one.
	Large bool
	// ProbablyReads is set if only scripts could write, and their texts name no command that does. The
	// request is then first tried as a read. It is not sent to other nodes.
	ProbablyReads bool
}

// Limits returns the limits of the request. A node with little memory has lower ones for a large request.
func (r *Request) Limits() *limits.Request {
	if r.Large {
		return &limits.Large
	}
	return &limits.Small
}

// Clone returns a copy that shares no memory with the request.
func (r Request) Clone() Request {
	args, size := 0, 0
	for _, command := range r.Commands {
		args += len(command)
		for _, arg := range command {
			size += len(arg)
		}
	}
	lists := make(Args, 0, args)
	buffer := make([]byte, 0, size)
	clone := r
	clone.Commands = make([]Args, len(r.Commands))
	for i, command := range r.Commands {
		first := len(lists)
		for _, arg := range command {
			begin := len(buffer)
			buffer = memory.AppendLong(buffer, arg)
			lists = append(lists, slices.Clip(buffer[begin:]))
		}
		clone.Commands[i] = slices.Clip(lists[first:])
	}
	clone.Listings = slices.Clone(r.Listings)
	if r.ID != nil {
		clone.ID = new(*r.ID)
	}
	return clone
}

// Kind is the type of a [Reply].
type Kind uint8

// The kinds. Their numbers are part of the encoding.
const (
	// Nil is an absent value.
	Nil Kind = iota
	// Status is a word in Bytes.
	Status
	// Integer is the number Int.
	Integer
	// Bulk is the value Bytes.
	Bulk
	// Array is the list Items.
	Array
	// Result is the result of an operation.
	Result
	// NilArray is an absent list.
	NilArray
	// Map has keys and values in turn in Items.
	Map
	// Set has Items without an order.
	Set
	// Text is a report for people in Bytes.
	Text
	// Error is the failure in Bytes of one item of a list.
	Error
	// Boolean is true if Int is 1.
	Boolean
	// Double is a floating-point number as text in Bytes.
	Double
	// BigNumber is an integer as text in Bytes.
	BigNumber
	// Pairs has members and their values in turn in Items. It is a flat list in version 2 of the Redis
	// protocol, and a list of pairs in version 3.
	Pairs
	// PairMap is like Map, but a list of pairs in version 2.
	PairMap
	// Published has the reply of a script in Items, and then the three words of each PUBLISH in it.
	Published
)

// Reply is what a command returns. Kind says which one of the other fields is set, if any. A reply
// may share memory with the request and with the store, so its receiver must not change it.
type Reply struct {
	Kind   Kind
	Int    int64
	Bytes  []byte
	Items  []Reply
	Result *api.Result
}

// OK is the reply of a command that has nothing to report.
var OK = Word("OK")

// Word returns a [Status].
func Word(word string) Reply { return Reply{Kind: Status, Bytes: []byte(word)} }

// Number returns an [Integer].
func Number[N int | int64](n N) Reply { return Reply{Kind: Integer, Int: int64(n)} }

// Flag returns the integer 1 or 0.
func Flag(set bool) Reply {
	if set {
		return Number(1)
	}
	return Number(0)
}

// Value returns a [Bulk].
func Value[T string | []byte](value T) Reply { return Reply{Kind: Bulk, Bytes: []byte(value)} }

// List returns an [Array].
func List(items ...Reply) Reply { return Reply{Kind: Array, Items: items} }

// InVersion returns the reply in the kinds that a version of the Redis protocol has for [Pairs] and
// [PairMap]. It does not convert the items.
func (r *Reply) InVersion(version3 bool) Reply {
	switch {
	case r.Kind == Pairs && !version3:
		return List(r.Items...)
	case r.Kind == PairMap && version3:
		return Reply{Kind: Map, Items: r.Items}
	case r.Kind == Pairs, r.Kind == PairMap:
		pairs := make([]Reply, 0, len(r.Items)/2)
		for pair := range slices.Chunk(r.Items, 2) {
			pairs = append(pairs, List(pair...))
		}
		return List(pairs...)
	default:
		return *r
	}
}

// replyBytes is the memory of a reply without its value.
const replyBytes = 72

// Size returns about how much memory replies hold.
func Size(replies ...Reply) (n int) {
	for i := range replies {
		r := &replies[i]
		n += replyBytes + len(r.Bytes)
		if r.Items != nil {
			n += Size(r.Items...)
		}
		if r.Result != nil {
			n += len(r.Result.Value)
		}
	}
	return n
}
