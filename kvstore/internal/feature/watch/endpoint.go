package watch

import (
	"encoding/json"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// changesRequest asks a node for the changes after some positions. Release 1001d72 knows only
// Prefix and After.
type changesRequest struct {
	Prefix []byte     `json:"prefix"`
	After  []progress `json:"after"`
	// Now asks for an answer without waiting for changes.
	Now bool `json:"now,omitempty"`
	// Feed is set if the request is for all watches of a node. It narrows Prefix.
	Feed *feedFilter `json:"feed,omitempty"`
}

// feedFilter names the prefixes that a node watches.
type feedFilter struct {
	Node string `json:"node"`
	ID   uint64 `json:"id"`
	// Prefixes is left out once a request with this ID has succeeded.
	Prefixes [][]byte `json:"prefixes,omitempty"`
	// Empty is set if the node has only tails.
	Empty bool `json:"empty,omitempty"`
}

// progress is how far the changes of a partition were read.
type progress struct {
	Partition int                `json:"partition"`
	At        partition.Position `json:"at"`
	// Tail also asks for the names of all written keys, whatever their prefixes.
	Tail bool `json:"tail,omitempty"`
}

// changesAnswer has the changes of one partition between two positions.
type changesAnswer struct {
	Partition int                `json:"partition"`
	From      partition.Position `json:"from"`
	To        partition.Position `json:"to"`
	// Gone is set if the log no longer continues from From.
	Gone    bool         `json:"gone,omitempty"`
	Changes []api.Change `json:"changes,omitempty"`
	// Logged is the size of all entries between the positions.
	Logged int `json:"logged,omitempty"`
	// Tail is set if the request has asked for it.
	Tail *tailAnswer `json:"tail,omitempty"`
}

// changesEndpoint is where nodes ask each other for changes. A call keeps its connection while it
// waits. The feeds and maxReads limit the number of calls.
var changesEndpoint = peer.Endpoint[changesRequest, []changesAnswer]{
	Method: http.MethodPost,
	Path:   engine.Path + "changes",
	Question: peer.Encoding[changesRequest]{
		Encode: func(req changesRequest) ([]byte, error) { return api.Marshal(req) },
		Decode: decodeChangesRequest,
	},
	Answer: peer.Encoding[[]changesAnswer]{
		Encode: func(answers []changesAnswer) ([]byte, error) { return api.Marshal(answers) },
		Decode: peer.JSON[[]changesAnswer]().Decode,
	},
	MaxQuestionBytes: maxChangesRequest,
	MaxAnswerBytes:   maxChangesJSON,
	Timeout:          changesWait + answerTimeout,
	Lane:             peer.Long,
	ReadOnly:         true,
}

// PeerRoutes adds the route on which other nodes ask for changes.
func (wr *Watcher) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(changesEndpoint.Pattern(), changesEndpoint.Serve(wr.changes))
}

func decodeChangesRequest(text []byte) (req changesRequest, err error) {
	if err := body.CheckLists(text, maxPrefixes); err != nil {
		return req, err
	}
	err = json.Unmarshal(text, &req)
	return req, err
}
