package watch

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const (
	// changesWait is how long a node waits for changes before it answers without any.
	changesWait = time.Second
	// answerTimeout is how long a node may take beyond changesWait.
	answerTimeout = time.Second
	// changesPause is how long a node collects changes after a commit. Without it, each commit
	// would wake the request of every node. It doubles up to maxChangesPause while no change matches.
	changesPause, maxChangesPause = 2 * time.Millisecond, 8 * time.Millisecond
	// maxChangesBytes is the size at which a node stops adding changes to an answer.
	maxChangesBytes = 1 << 20
	// changeOverhead is about the size of a change in an answer, beyond key and value.
	changeOverhead = 128
	// maxChangesJSON limits the size of an answer. The last entry may exceed
	// maxChangesBytes, and JSON can double its size.
	maxChangesJSON = 16 << 20
	// maxPrefixes limits the prefixes of a request, and maxPrefixBytes each of them. A node that
	// watches more asks for shorter ones, and drops the changes that it does not need.
	maxPrefixes, maxPrefixBytes = 1 << 14, 128
	// maxChangesRequest is more than the size of a request within these limits.
	maxChangesRequest = 4 << 20
)

// awaitTransactions lets a new watch begin after the transactions that are committed but still
// write. It gives up soon, because the watch then only reports a change from just before its start.
func (wr *Watcher) awaitTransactions(ctx context.Context, req changesRequest) {
	ctx, cancel := context.WithTimeout(ctx, changesWait/4)
	defer cancel()
	for _, f := range req.After {
		if r := wr.core.Replicas.Replica(f.Partition); r != nil && f.At == (partition.Position{}) && !f.Tail {
			_, _, _ = r.Settle(ctx, req.Prefix)
		}
	}
}

// changes returns the changes after some positions in the partitions that this node has. If
// there are none, it waits for some. A position of zero asks for the current one.
func (wr *Watcher) changes(ctx context.Context, req changesRequest) ([]changesAnswer, error) {
	wanted, err := wr.source.prefixesOf(req, wr.core.Cluster.Map())
	if err != nil {
		return nil, err
	}
	if req.Feed == nil {
		wr.awaitTransactions(ctx, req)
	}
	ctx, cancel := context.WithTimeout(ctx, changesWait)
	defer cancel()
	from, changed := req.After, wr.core.Engine.Changed()
	at, logged := make([]partition.Position, len(from)), make([]int, len(from))
	for i := range from {
		at[i] = from[i].At
	}
	answers := make([]changesAnswer, 0, len(from))
	for delay := changesPause; ; {
		committed := wr.core.Replicas.NextCommit()
		size, urgent, more := 0, false, false
		answers = answers[:0]
		for i, f := range from {
			r := wr.core.Engine.Replica(uint32(f.Partition))
			// A primary that does not serve may not know the last commits of its predecessor.
			if r == nil || f.At == (partition.Position{}) && r.Serving() == 0 {
				if req.Feed != nil {
					continue // the other partitions need not wait
				}
				return nil, engine.ErrNotServing
			}
			answer := changesAnswer{Partition: f.Partition, From: f.At, To: at[i]}
			var head partition.Position
			if f.Tail {
				answer.Tail, head = &tailAnswer{}, r.Head()
			}
			if f.At == (partition.Position{}) {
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
					added, err := answer.add(e, wanted)
					if err != nil {
						return nil, err
					}
					size += added
					logged[i] += len(e.Data)
				}
				at[i] = answer.To
			}
			answer.Logged = logged[i]
			urgent = urgent || len(answer.Changes) > 0
			if f.Tail {
				epoch := r.Serving()
				answer.Tail.Current = answer.To.LSN >= head.LSN && epoch != 0 && r.Leased(epoch)
				urgent = urgent || len(answer.Tail.Written) > 0
			}
			if answer.To != f.At || answer.Gone || f.Tail {
				answers = append(answers, answer)
			}
		}
		if urgent || ctx.Err() != nil || req.Now && size < maxChangesBytes {
			return answers, nil
		}
		if more {
			continue
		}
		select {
		case <-committed:
		case <-changed:
			// The next primary may have copied a snapshot, and lack the log before it. So the
			// caller gets the positions now.
			cancel()
		case <-ctx.Done():
		}
		pause(ctx, delay)
		delay = min(2*delay, maxChangesPause)
	}
}

// add adds an entry to the answer, and returns how much it counts toward maxChangesBytes. The
// changes share no memory with the entry, because a slow watch would keep all of it.
func (a *changesAnswer) add(e partition.Entry, wanted *prefixes) (size int, err error) {
	decoded, err := effect.Decode(e.Data)
	if err != nil {
		return 0, err
	}
	if a.To, size = e.Position(), len(e.Data); a.Tail != nil {
		size += a.Tail.add(a.To, decoded)
	}
	for _, o := range decoded.Effects {
		database, key, ok := command.SplitKey(o.Key)
		if !ok || wanted.longest(key) < 0 {
			continue
		}
		c := api.Change{Database: database, Key: bytes.Clone(key), Value: bytes.Clone(o.Value), Deleted: o.Kind == effect.Delete, Version: command.Version(o.VersionIn(e.Position()))}
		if o.Version.LSN != 0 {
			c.Entry = e.LSN
		}
		if o.Expires != 0 {
			c.TTL = int64(max(1, o.Expires-min(o.Expires, decoded.Clock)))
		}
		a.Changes, size = append(a.Changes, c), size+changeOverhead
	}
	return size, nil
}
