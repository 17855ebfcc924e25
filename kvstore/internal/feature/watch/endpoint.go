package watch

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// changesWait is how long a node waits for changes before it answers without any.
	changesWait = time.Second
	// answerTimeout is how long a node may take beyond changesWait.
	answerTimeout = time.Second
	// maxAnswerBytes limits the size of an answer. The last entry may exceed
	// maxChangesBytes by the largest value, and JSON can double its size.
	maxAnswerBytes = 3 * api.MaxLargeValueBytes
	// maxPrefixes limits the prefixes of a question, and maxPrefixBytes each of them. A node that
	// watches more asks for shorter ones, and drops the changes that it does not need.
	maxPrefixes    = 1 << 14
	maxPrefixBytes = 128
	// maxQuestionBytes is more than the size of a question within these limits.
	maxQuestionBytes = 4 << 20
)

// changesEndpoint is where nodes ask each other for changes. A call keeps its connection while it
// waits. The feeds and maxReads limit the number of calls.
var changesEndpoint = peer.Endpoint[changesQuestion, []changesAnswer]{
	Method: http.MethodPost,
	Path:   engine.Path + "changes",
	Question: peer.Encoding[changesQuestion]{
		Encode: func(q changesQuestion) ([]byte, error) { return api.Marshal(q) },
		Decode: decodeQuestion,
	},
	Answer: peer.Encoding[[]changesAnswer]{
		Encode: func(answers []changesAnswer) ([]byte, error) { return api.Marshal(answers) },
		Decode: peer.JSON[[]changesAnswer]().Decode,
	},
	MaxQuestionBytes: maxQuestionBytes,
	MaxAnswerBytes:   maxAnswerBytes,
	Timeout:          changesWait + answerTimeout,
	LongAnswer:       true,
	Lane:             peer.Long,
	ReadOnly:         true,
}

// PeerRoutes adds the route on which other nodes ask for changes.
func (wr *Watcher) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(changesEndpoint.Pattern(), changesEndpoint.Serve(wr.changes))
}

// changesQuestion asks a node for the changes after some positions.
type changesQuestion struct {
	Prefix []byte     `json:"prefix"`
	After  []progress `json:"after"`
	// Now asks for an answer without waiting for changes.
	Now bool `json:"now,omitempty"`
	// StopAtLarge asks for an answer that ends before an entry of more than largeEntryBytes.
	StopAtLarge bool `json:"stop_at_large,omitempty"`
	// Feed is set if the question is for all watches of a node. It narrows Prefix.
	Feed *feedFilter `json:"feed,omitempty"`
}

func decodeQuestion(text []byte) (changesQuestion, error) {
	var q changesQuestion
	if err := httpkit.CheckLists(text, maxPrefixes); err != nil {
		return q, err
	}
	err := json.Unmarshal(text, &q)
	return q, err
}

// feedFilter names the prefixes that a node watches.
type feedFilter struct {
	Node string `json:"node"`
	ID   uint64 `json:"id"`
	// Prefixes is left out once a question with this ID has been answered.
	Prefixes [][]byte `json:"prefixes,omitempty"`
	// Empty is set if the node has only tails.
	Empty bool `json:"empty,omitempty"`
}

// progress is how far the changes of a partition were read.
type progress struct {
	Partition int `json:"partition"`
	// At may be unknown, which asks for the current position.
	At partition.Position `json:"at"`
	// Tail also asks for the names of all written keys, whatever their prefixes.
	Tail bool `json:"tail,omitempty"`
}

// isUnknown reports whether a position is the zero value. No entry has that position.
func isUnknown(at partition.Position) bool { return at == partition.Position{} }

// changesAnswer has the changes of one partition between two positions.
type changesAnswer struct {
	Partition int                `json:"partition"`
	From      partition.Position `json:"from"`
	To        partition.Position `json:"to"`
	// Gone is set if the log no longer continues from From.
	Gone bool `json:"gone,omitempty"`
	// Stopped is set if a large entry follows To: see [changesQuestion.StopAtLarge].
	Stopped bool         `json:"stopped,omitempty"`
	Changes []api.Change `json:"changes,omitempty"`
	// Logged is the size of all entries between the positions.
	Logged int `json:"logged,omitempty"`
	// Tail is set if the question has asked for it.
	Tail *tailAnswer `json:"tail,omitempty"`
}

// hasWrittenKeys reports whether the answer has keys for a tail.
func (a changesAnswer) hasWrittenKeys() bool { return a.Tail != nil && len(a.Tail.Written) > 0 }

// tailAnswer is the part of an answer that a [Tail] asks for.
type tailAnswer struct {
	Written []Written `json:"written,omitempty"`
	// Current is set if the answer reaches the last commit, and no other node leads the partition.
	Current bool `json:"current,omitempty"`
}
