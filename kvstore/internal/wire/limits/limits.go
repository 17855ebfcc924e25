// Package limits has the sizes that one request may reach.
//
// There are two sets of limits. Every request first runs within [Small], without waiting for
// admission. If it exceeds one of them, or the node's memory quota for small requests, nothing is written, and
// the node of its client repeats it as a large request, within [Large]. A large request waits for its
// turn, runs as a transaction, and writes in pieces. Clients see only the large limits, unless the
// cluster still uses a protocol before 4. kvstore/DESIGN.md has the rules, under "Large requests".
package limits

// Request is a set of limits for one request. Sizes are in bytes.
type Request struct {
	// Items limits the commands and their arguments together. It also limits the items of the replies.
	Items int
	// Arguments limits the total size of the arguments.
	Arguments int
	// Value limits one string.
	Value int
	// Element limits one element of a collection, together with its field.
	Element int
	// Keys limits the different keys of a transaction, and KeyNames the total size of their names.
	Keys, KeyNames int
	// Undeclared limits the keys that a script uses although it has not declared them in KEYS.
	Undeclared int
	// Loaded limits the total size of the values that the request reads.
	Loaded int
	// Pages limits the total size of the pages of collections that it reads. A page that is read twice
	// counts twice.
	Pages int64
	// Cached is about how much of these pages one command keeps in memory. More are read again when needed.
	Cached int
	// MatchSteps limits the work of the option MATCH in one HSCAN, SSCAN or ZSCAN. Each element counts as the
	// length of its name times the length of the pattern, which is the worst case.
	MatchSteps int64
	// Written limits the writes as they are stored. That is more than the client has sent: each key has
	// some overhead, and a sorted set keeps each member in two trees.
	Written int
	// Piece is about how much of the writes of a large request goes into one log entry.
	Piece int
	// Answer limits the memory of the replies. Each item counts 72 bytes more than its value.
	Answer int
	// Batch has the further limits of a batch, which is a request with only operations of package api.
	Batch Batch

	// Lowered is set for the large limits of a node with little memory. Node is the ID of that node, if known.
	Lowered bool
	Node    string
}

// Batch is a set of limits for a batch.
type Batch struct {
	// Commands limits the number of operations.
	Commands int
	// Bytes limits the total size of their keys and values, and Answer that of the values that they return.
	Bytes, Answer int
	// Single replaces Bytes for a batch of one operation. It is higher on a node with little memory: APPEND
	// can make a value as large as [Request.Written] allows, and a restore must be able to write it again.
	Single int
}

// Small are the limits within which every request runs first. Its writes then fit into one log entry.
// Nodes of the last release enforce the same limits, so none may rise before the cluster uses a new protocol.
var Small = Request{
	Items:      1 << 15,
	Arguments:  3 << 20,
	Value:      1<<20 - 1,
	Element:    1_000_000,
	Keys:       10_000,
	KeyNames:   1<<20 + 4<<10,
	Undeclared: 1024,
	Loaded:     16 << 20,
	Pages:      32 << 20,
	Cached:     8 << 20,
	MatchSteps: 1 << 29,
	Written:    2 << 20,
	Answer:     16 << 20,
	Batch:      Batch{Commands: 1024, Bytes: 1<<20 + 4<<10, Answer: 4 << 20, Single: 1<<20 + 4<<10},
}

// Large are the limits of a large request on a node that has enough memory.
var Large = ForData(MaxData)

const (
	// MaxData is how much data a large request may write, on a node that has enough memory.
	MaxData = 64 << 20
	// MaxItems and MaxValue are [Request.Items] and [Request.Value] of a large request on any node.
	MaxItems = 1 << 20
	MaxValue = 16 << 20
	// maxElement is [Request.Element] of a large request, and the most that package collection takes.
	maxElement = MaxValue + 8<<10
	// MaxEntry is the size of the largest log entry. An entry exceeds [Small.Written] only by one large
	// value. The largest is the answer that is stored for a request ID, which has a value in base64.
	MaxEntry = 24 << 20
)

// ForData returns the limits of a large request that may write some bytes of data, at most [MaxData].
// Whatever that number is, the request can read the largest value, which another node may have written.
func ForData(data int) Request {
	const largestRead = MaxValue + 1<<20
	arguments := data + data/8
	written := 2*data + data/4
	return Request{
		Lowered:    data < MaxData,
		Items:      MaxItems,
		Arguments:  arguments,
		Value:      MaxValue,
		Element:    maxElement,
		Keys:       1 << 17,
		KeyNames:   min(data/2, MaxValue),
		Undeclared: 1 << 17,
		Loaded:     max(arguments, largestRead),
		Pages:      4 << 30,
		Cached:     max(data/2, Small.Cached),
		MatchSteps: 1 << 32,
		Written:    written,
		Piece:      1 << 20,
		Answer:     max(2*data+data/2, largestRead),
		Batch: Batch{
			Commands: 1 << 17,
			Bytes:    arguments,
			Answer:   max(arguments, largestRead),
			Single:   max(arguments, min(written, maxElement)),
		},
	}
}
