package watch

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// This file reads changes from the log, on the node that is asked for them.

const (
	// maxChangesBytes is the size at which a node stops adding changes to an answer.
	maxChangesBytes = 1 << 20
	// largeEntryBytes is more than an entry has without a large value.
	largeEntryBytes = 4 << 20
	// changeOverhead is about the size of a change in an answer, beyond key and value.
	changeOverhead = 128
)

// changesPause is how long a node collects changes after a commit. Without it, each commit would
// wake the question of every node. It doubles while no change matches.
var changesPause = sleep.Backoff{Min: 2 * time.Millisecond, Max: 8 * time.Millisecond}

// changes returns the changes after some positions in the partitions that this node has. If
// there are none, it waits for some.
func (wr *Watcher) changes(ctx context.Context, q changesQuestion) ([]changesAnswer, error) {
	wanted, err := wr.source.prefixesOf(q, wr.core.Cluster.Map())
	if err != nil {
		return nil, err
	}
	if q.Feed == nil {
		wr.awaitTransactions(ctx, q)
	}

	ctx, cancel := context.WithTimeout(ctx, changesWait)
	defer cancel()
	rolesChanged := wr.core.Engine.Changed()
	reader := newLogReader(wr.core.Engine, q, wanted)
	delay := changesPause.Min
	for {
		committed := wr.core.Replicas.NextCommit()
		if err := reader.pass(); err != nil {
			return nil, err
		}
		if reader.urgent || ctx.Err() != nil {
			return reader.answers, nil
		}
		if q.Now && !reader.full() {
			return reader.answers, nil
		}
		if reader.progressed {
			continue
		}

		select {
		case <-committed:
		case <-rolesChanged:
			// The next primary may have copied a snapshot, and lack the log before it. So the
			// caller gets the positions now.
			cancel()
		case <-ctx.Done():
		}
		_ = sleep.For(ctx, delay)
		delay = changesPause.Next(delay)
	}
}

// awaitTransactions lets a new watch begin after the transactions that are committed but still
// write. It gives up soon, because the watch then only reports a change from just before its start.
func (wr *Watcher) awaitTransactions(ctx context.Context, q changesQuestion) {
	ctx, cancel := context.WithTimeout(ctx, changesWait/4)
	defer cancel()
	for _, asked := range q.After {
		r := wr.core.Replicas.Replica(asked.Partition)
		if r != nil && isUnknown(asked.At) && !asked.Tail {
			_, _ = r.Settle(ctx, q.Prefix)
		}
	}
}

// logReader reads the logs for one question, in passes.
//
// Invariant: only the last pass has found changes, because they make the answer urgent. The earlier
// passes have skipped entries that do not match.
type logReader struct {
	engine   *engine.Node
	question changesQuestion
	wanted   *prefixes
	// reached and logged have, for each partition of the question, the last entry that was read
	// and the size of all entries that were read.
	reached []partition.Position
	logged  []int

	// The other fields are the result of the last pass.
	answers []changesAnswer
	// size is what the answers count toward maxChangesBytes.
	size int
	// urgent is set if the caller waits for something in the answers.
	urgent bool
	// progressed is set if the pass has read an entry, so that more may follow.
	progressed bool
}

func newLogReader(node *engine.Node, q changesQuestion, wanted *prefixes) *logReader {
	lr := &logReader{
		engine:   node,
		question: q,
		wanted:   wanted,
		reached:  make([]partition.Position, len(q.After)),
		logged:   make([]int, len(q.After)),
		answers:  make([]changesAnswer, 0, len(q.After)),
	}
	for i, asked := range q.After {
		lr.reached[i] = asked.At
	}
	return lr
}

func (lr *logReader) full() bool { return lr.size >= maxChangesBytes }

// pass reads the next entries of each partition.
func (lr *logReader) pass() error {
	lr.answers = lr.answers[:0]
	lr.size = 0
	lr.urgent = false
	lr.progressed = false
	for i, asked := range lr.question.After {
		r := lr.engine.Replica(uint32(asked.Partition))
		if !canAnswer(r, asked) {
			if lr.question.Feed == nil {
				return engine.ErrNotServing
			}
			continue // the other partitions need not wait
		}
		answer, err := lr.read(i, r)
		if err != nil {
			return err
		}
		if isUnknown(asked.At) || answer.Gone || answer.Stopped || len(answer.Changes) > 0 || answer.hasWrittenKeys() {
			lr.urgent = true
		}
		if answer.To != asked.At || answer.Gone || answer.Stopped || asked.Tail {
			lr.answers = append(lr.answers, answer)
		}
	}
	return nil
}

// canAnswer reports whether a replica, which may be nil, has what is asked of it.
func canAnswer(r *engine.Replica, asked progress) bool {
	if r == nil {
		return false
	}
	// A primary that does not serve may not know the last commits of its predecessor.
	return !isUnknown(asked.At) || r.Serving() != 0
}

// read returns the answer for the partition with an index in the question.
func (lr *logReader) read(i int, r *engine.Replica) (changesAnswer, error) {
	asked := lr.question.After[i]
	answer := changesAnswer{Partition: asked.Partition, From: asked.At, To: lr.reached[i]}
	var logEnd partition.Position
	if asked.Tail {
		answer.Tail = &tailAnswer{}
		logEnd = r.Head()
	}

	if isUnknown(asked.At) {
		answer.To = r.Head()
	} else if !lr.full() {
		if err := lr.addEntries(&answer, i, r); err != nil {
			return answer, err
		}
	}
	answer.Logged = lr.logged[i]

	if asked.Tail {
		epoch := r.Serving()
		answer.Tail.Current = answer.To.LSN >= logEnd.LSN && epoch != 0 && r.Leased(epoch)
	}
	return answer, nil
}

// addEntries adds the next entries of a partition to its answer.
func (lr *logReader) addEntries(answer *changesAnswer, i int, r *engine.Replica) error {
	entries, err := r.After(lr.reached[i])
	if errors.Is(err, engine.ErrHistoryGone) {
		answer.Gone = true
	} else if err != nil {
		return err
	}
	for _, e := range entries {
		if lr.question.StopAtLarge && len(e.Data) > largeEntryBytes {
			answer.Stopped = true
			break
		}
		size, err := answer.add(e, lr.wanted)
		if err != nil {
			return err
		}
		lr.size += size
		lr.logged[i] += len(e.Data)
		lr.progressed = true
	}
	lr.reached[i] = answer.To
	return nil
}

// add adds an entry to the answer, and returns how much it counts toward maxChangesBytes. The
// changes share no memory with the entry, because a slow watch would keep all of it.
func (a *changesAnswer) add(entry partition.Entry, wanted *prefixes) (size int, err error) {
	decoded, err := effect.Decode(entry.Data)
	if err != nil {
		return 0, err
	}
	a.To = entry.Position()
	size = len(entry.Data)
	if a.Tail != nil {
		size += a.Tail.add(a.To, decoded)
	}
	for write := range feature.ClientWrites(decoded) {
		if write.IsPage || wanted.longest(write.Key) < 0 {
			continue
		}
		e := write.Effect
		change := write.Change(a.To)
		change.Key = bytes.Clone(write.Key)
		change.Expired = e.Expired
		if e.Type.IsCollection() {
			change.Type = e.Type.String()
		} else {
			change.Value = bytes.Clone(e.Value)
		}
		if e.Version.LSN != 0 {
			change.Entry = entry.LSN
		}
		if e.Expires != 0 {
			left := e.Expires - min(e.Expires, decoded.Clock)
			change.TTL = int64(max(1, left))
		}
		a.Changes = append(a.Changes, change)
		size += changeOverhead
	}
	return size, nil
}

// add adds the keys of an entry, and returns about their size in the answer.
func (a *tailAnswer) add(at partition.Position, entry effect.Entry) (size int) {
	written := Written{At: at}
	for write := range feature.ClientWrites(entry) {
		if !write.IsPage {
			written.Keys = append(written.Keys, bytes.Clone(write.Effect.Key))
		}
	}
	if len(written.Keys) == 0 {
		return 0
	}
	a.Written = append(a.Written, written)
	return changeOverhead + 4*len(written.Keys)
}
