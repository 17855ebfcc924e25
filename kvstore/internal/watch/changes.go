package watch

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/body"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/op"
)

const (
	// Path is where other nodes ask for changes.
	Path = engine.Path + "changes"
	// changesWait is how long a node waits for changes before it answers without any.
	changesWait = time.Second
	// answerTimeout is how long a node may take beyond changesWait.
	answerTimeout = time.Second
	// changesPause is how long a node collects changes after a commit. Without it, each commit
	// would wake every watch.
	changesPause = 2 * time.Millisecond
	// maxChangesBytes is the size at which a node stops adding changes to an answer.
	maxChangesBytes = 1 << 20
	// changeOverhead is about the size of a change in an answer, beyond key and value.
	changeOverhead = 128
	// maxChangesJSON limits the size of an answer. The last entry may exceed
	// maxChangesBytes, and JSON can double its size.
	maxChangesJSON = 16 << 20
	// maxChangesRequest is more than the size of a request for maxWatched partitions.
	maxChangesRequest = 1 << 20
)

// changesRequest asks a node for the changes after some positions.
type changesRequest struct {
	Prefix []byte     `json:"prefix"`
	After  []progress `json:"after"`
}

// progress is how far the changes of a partition were read.
type progress struct {
	Partition int                `json:"partition"`
	At        partition.Position `json:"at"`
}

// changesAnswer has the changes of one partition between two positions.
type changesAnswer struct {
	Partition int                `json:"partition"`
	From      partition.Position `json:"from"`
	To        partition.Position `json:"to"`
	// Gone is set if the log no longer continues from From.
	Gone    bool         `json:"gone,omitempty"`
	Changes []api.Change `json:"changes,omitempty"`
}

// changes returns the changes after some positions in the partitions that this node has. If
// there are none, it waits for some. A position of zero asks for the current one.
func changes(ctx context.Context, n Node, req changesRequest) ([]changesAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, changesWait)
	defer cancel()
	key := command.UserKey(req.Prefix)
	from := req.After
	at := make([]partition.Position, len(from))
	for i := range from {
		at[i] = from[i].At
	}
	for {
		committed := n.NextCommit()
		answers, size, urgent, more := []changesAnswer{}, 0, false, false
		for i, f := range from {
			r := n.Replica(uint32(f.Partition))
			if r == nil {
				return nil, engine.ErrNotServing
			}
			answer := changesAnswer{Partition: f.Partition, From: f.At, To: at[i]}
			if f.At == (partition.Position{}) {
				if r.Serving() == 0 {
					return nil, engine.ErrNotServing // it may not know the last commits of its predecessor
				}
				answer.To, urgent = r.Head(), true
			} else if size < maxChangesBytes {
				entries, err := r.After(at[i])
				if errors.Is(err, engine.ErrHistoryGone) {
					answer.Gone, urgent = true, true
				} else if err != nil {
					return nil, err
				}
				more = more || len(entries) > 0
				for _, e := range entries {
					changes, err := changesOf(e, key)
					if err != nil {
						return nil, err
					}
					answer.Changes = append(answer.Changes, changes...)
					answer.To = e.Position()
					size += len(e.Data) + changeOverhead*len(changes)
				}
				at[i] = answer.To
			}
			urgent = urgent || len(answer.Changes) > 0
			if answer.To != f.At || answer.Gone {
				answers = append(answers, answer)
			}
		}
		if urgent || ctx.Err() != nil {
			return answers, nil
		}
		if more {
			continue
		}
		select {
		case <-committed:
		case <-ctx.Done():
		}
		select {
		case <-time.After(changesPause):
		case <-ctx.Done():
		}
	}
}

// changesOf returns the changes in an entry of the keys with a prefix.
func changesOf(e partition.Entry, prefix []byte) (changes []api.Change, err error) {
	decoded, err := op.Decode(e.Data)
	if err != nil {
		return nil, err
	}
	for _, o := range decoded.Ops {
		key, ok := command.ClientKey(o.Key)
		if !ok || !bytes.HasPrefix(o.Key, prefix) {
			continue
		}
		c := api.Change{Key: key, Value: o.Value, Deleted: o.Kind == op.Delete, Version: command.Version(e.Position())}
		if o.Expires != 0 {
			c.TTL = int64(max(1, o.Expires-min(o.Expires, decoded.Clock)))
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// ServeChanges answers a POST request of another node to [Path].
func ServeChanges(n Node, w http.ResponseWriter, r *http.Request) {
	req, err := readChangesRequest(http.MaxBytesReader(w, r.Body, maxChangesRequest))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	answers, err := changes(r.Context(), n, req)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	encoded, err := api.Marshal(answers)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(encoded) // it fails only if the node has disconnected
}

func readChangesRequest(r io.Reader) (req changesRequest, err error) {
	text, err := io.ReadAll(r)
	if err != nil {
		return req, err
	}
	if err := body.CheckLists(text, maxWatched); err != nil {
		return req, err
	}
	err = json.Unmarshal(text, &req)
	return req, err
}

// remoteChanges asks another node.
func (wr *Watcher) remoteChanges(ctx context.Context, addr string, req changesRequest) (answers []changesAnswer, err error) {
	request, err := api.Marshal(req)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, changesWait+answerTimeout)
	defer cancel()
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+Path, bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	resp, body, err := wr.client.Do(post, maxChangesJSON)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.New(string(bytes.TrimSpace(body)))
	}
	return answers, json.Unmarshal(body, &answers)
}
