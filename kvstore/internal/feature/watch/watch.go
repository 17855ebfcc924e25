// Package watch reports the changes of the keys with a prefix. It reads them from the logs of
// the primaries, so any node can continue a watch from its cursor.
//
// The watches of a node share one feed from each primary, which carries the changes for all
// their prefixes. The hub passes each change to the watches that it matches. A watch reads the
// log by itself only while it is behind the feed: after an old cursor, or with a slow client.
package watch

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// watchRetry is the delay after a node could not be asked for changes.
	watchRetry = 20 * time.Millisecond
	// renewCursor is how often a watch without changes sends an event, so that its cursor does
	// not become too old.
	renewCursor = 10 * time.Second
	// maxWatched limits the partitions of a watch, and so the size of its cursors.
	maxWatched = 2048
	// maxReads limits the requests that watches make by themselves to one primary at a time.
	maxReads = 8
)

// Subscription selects the keys of a watch.
type Subscription struct {
	Prefix []byte
	// Database may be [api.AllDatabases].
	Database int
	// Cursor continues an earlier watch. Without it, the watch starts with the next change.
	Cursor string
}

// watch reports the changes of several partitions. Each partition has a
// position, and its changes count only if they continue from there. So every change is
// reported once, whichever node it was read from.
type watch struct {
	*Watcher
	prefix   []byte
	database int
	emit     func(api.WatchEvent) error
	// scope is what cursors are valid for: the database, the cluster and the prefix.
	scope []byte

	number   uint64
	read     []progress // by partition
	reported time.Time
}

// Watch calls emit for each event until the context ends or emit returns an error. The
// first event has no changes: everything that is written after it is reported. The error
// matches [api.ErrHistoryGone] if the changes after the cursor are no longer known.
//
// Watches share the keys and values of their events, so emit must not change them.
func (wr *Watcher) Watch(ctx context.Context, req Subscription, emit func(api.WatchEvent) error) (err error) {
	defer wr.recoverAs(&err)
	ctx, end := context.WithCancel(ctx)
	defer end()
	defer context.AfterFunc(wr.open, end)()
	w := &watch{Watcher: wr, prefix: req.Prefix, database: req.Database, emit: emit}
	if err := w.start(ctx, req.Cursor); err != nil {
		return err
	}
	partitions := make([]int, len(w.read))
	for i, p := range w.read {
		partitions[i] = p.Partition
	}
	s := wr.hub.subscribe(string(req.Prefix), partitions)
	defer wr.hub.unsubscribe(s)
	if err := w.send(nil); err != nil {
		return err
	}
	return w.run(ctx, s)
}

// run reports changes until the watch ends.
func (w *watch) run(ctx context.Context, s *subscription) error {
	alarm := time.NewTimer(renewCursor)
	defer alarm.Stop()
	var d delivery
	for ctx.Err() == nil {
		d = w.hub.take(s, d.segments[:0])
		behind, err := w.apply(d.segments)
		if err != nil {
			return err
		}
		advanced, err := w.catchUp(ctx, behind)
		if err != nil {
			return err
		}
		// A node that reaches no primary stays silent, so that the client tries another one.
		if d.renew || time.Since(w.reported) >= renewCursor && time.Since(d.heard) < changesWait+answerTimeout {
			if err := w.send(nil); err != nil {
				return err
			}
		}
		switch {
		case advanced:
			continue
		case len(behind) > 0:
			alarm.Reset(watchRetry)
		default:
			alarm.Reset(max(renewCursor-time.Since(w.reported), changesWait))
		}
		select {
		case <-s.wake:
		case <-d.joining:
		case <-alarm.C:
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}

// apply reports the segments that continue from the positions of the watch, and clears all of
// them. It returns the indexes of the other partitions, which the watch must read by itself.
func (w *watch) apply(segments []segment) (behind []int, err error) {
	defer clear(segments)
	var changed []int
	for i, seg := range segments {
		switch at := w.read[i].At; {
		case seg.to == partition.Position{}, seg.to == at:
		// Within one epoch, the numbers alone show that both positions are in the same log.
		case at != seg.from && (at.LSN < seg.from.LSN || at.Epoch != seg.to.Epoch):
			behind = append(behind, i)
		case at.LSN > seg.to.LSN: // the feed is behind the watch
		case len(seg.changes) == 0:
			w.read[i].At = seg.to
		default:
			changed = append(changed, i)
		}
	}
	for _, i := range changed {
		changes := slices.Concat(segments[i].changes...)
		for w.read[i].At != segments[i].from && len(changes) > 0 && lsnOf(changes[0]) <= w.read[i].At.LSN {
			changes = changes[1:]
		}
		if err := w.advance(i, segments[i].to, changes); err != nil {
			return nil, err
		}
	}
	return behind, nil
}

// lsnOf returns the number of the entry that has made a change.
func lsnOf(c api.Change) uint64 {
	_, text, _ := strings.Cut(c.Version, ".")
	lsn, _ := strconv.ParseUint(text, 10, 64) // the primary has formatted it
	return max(lsn, c.Entry)
}

// advance moves the position of a partition, and reports the changes up to there.
func (w *watch) advance(i int, to partition.Position, changes []api.Change) error {
	if w.database != api.AllDatabases { // primaries send the changes of all databases
		changes = slices.DeleteFunc(changes, func(c api.Change) bool { return c.Database != w.database })
	}
	if w.read[i].At = to; len(changes) == 0 {
		return nil
	}
	return w.send(changes)
}

// catchUp asks each primary once for the changes of some partitions, and reports them.
func (w *watch) catchUp(ctx context.Context, behind []int) (advanced bool, err error) {
	for primary, of := range w.primaries(behind) {
		answers, err := w.readOwn(ctx, primary, of)
		if err != nil {
			continue // the watch stays behind, and asks again
		}
		for _, a := range answers {
			i, ok := slices.BinarySearchFunc(w.read, a.Partition, func(p progress, part int) int { return p.Partition - part })
			if !ok || w.read[i].At != a.From {
				continue
			}
			if a.Gone {
				return false, api.ErrHistoryGone
			}
			if err := w.advance(i, a.To, a.Changes); err != nil {
				return false, err
			}
			advanced = true
		}
	}
	return advanced, nil
}

// primaries groups indexes of w.read by the primary of their partitions.
func (w *watch) primaries(indexes []int) map[string][]int {
	m, groups := w.core.Cluster.Map(), map[string][]int{}
	for _, i := range indexes {
		id := m.Partitions[w.read[i].Partition].Primary
		groups[id] = append(groups[id], i)
	}
	return groups
}

// readOwn returns what a primary has now for this watch alone.
func (w *watch) readOwn(ctx context.Context, primary string, of []int) ([]changesAnswer, error) {
	req := changesRequest{Prefix: w.prefix, Now: true}
	for _, i := range of {
		req.After = append(req.After, w.read[i])
	}
	return w.fetchAlone(ctx, primary, req)
}

// send sends an event.
func (w *watch) send(changes []api.Change) error {
	if changes == nil {
		changes = []api.Change{}
	}
	w.number++
	w.reported = time.Now()
	return w.emit(api.WatchEvent{Number: w.number, Changes: changes, Cursor: encodeWatch(w.number, w.read, w.scope)})
}
