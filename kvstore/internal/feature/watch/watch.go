package watch

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// retryPause is the delay after a node could not be asked for changes.
	retryPause = 20 * time.Millisecond
	// renewCursor is how often a watch without changes sends an event, so that its cursor does
	// not become too old.
	renewCursor = 10 * time.Second
)

// Subscription selects the keys of a watch.
type Subscription struct {
	Prefix []byte
	// Database may be [kvwire.AllDatabases].
	Database int
	// Cursor continues an earlier watch. Without it, the watch starts with the next change.
	Cursor string
}

// watch reports the changes of several partitions to one client.
//
// Invariant: it has reported exactly the changes of each partition up to its position. Changes count
// only if they continue from there. So each is reported once, whichever node it was read from.
type watch struct {
	*Watcher
	prefix   []byte
	database int
	emit     func(api.WatchEvent) error
	// scope is what cursors are valid for: the database, the cluster and the prefix.
	scope []byte

	// positions are sorted by partition.
	positions []progress
	// number and reported are the number and the time of the last event.
	number   uint64
	reported time.Time
}

// Watch calls emit for each event until the context ends or emit returns an error. The
// first event has no changes: everything that is written after it is reported. The error
// matches [api.ErrHistoryGone] if the changes after the cursor are no longer known.
//
// Watches share the keys and values of their events, so emit must not change them.
func (wr *Watcher) Watch(ctx context.Context, sub Subscription, emit func(api.WatchEvent) error) (err error) {
	defer wr.recoverAs(&err)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	unlink := context.AfterFunc(wr.running, cancel)
	defer unlink()

	w := &watch{Watcher: wr, prefix: sub.Prefix, database: sub.Database, emit: emit}
	if err := w.start(ctx, sub.Cursor); err != nil {
		return err
	}
	partitions := make([]int, len(w.positions))
	for i, p := range w.positions {
		partitions[i] = p.Partition
	}
	s := wr.hub.subscribe(string(sub.Prefix), partitions)
	defer wr.hub.unsubscribe(s)
	if err := w.send(nil); err != nil {
		return err
	}
	return w.run(ctx, s)
}

// run reports changes until the watch ends.
func (w *watch) run(ctx context.Context, s *subscriber) error {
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
		if w.needsNewCursor(d) {
			if err := w.send(nil); err != nil {
				return err
			}
		}
		if advanced {
			continue
		}

		if len(behind) > 0 {
			alarm.Reset(retryPause)
		} else {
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

// needsNewCursor reports whether the watch should send an event without changes.
func (w *watch) needsNewCursor(d delivery) bool {
	if d.renew {
		return true
	}
	// A node that reaches no primary stays silent, so that the client tries another one.
	connected := time.Since(d.heard) < changesWait+answerTimeout
	return connected && time.Since(w.reported) >= renewCursor
}

// apply reports the segments that continue from the positions of the watch, and clears all of
// them. It returns the indexes of the other partitions, which the watch must read by itself.
func (w *watch) apply(segments []segment) (behind []int, err error) {
	defer clear(segments)
	var changed []int
	for i, seg := range segments {
		at := w.positions[i].At
		if isUnknown(seg.to) || seg.to == at {
			continue
		}
		if seg.leavesGapAfter(at) {
			behind = append(behind, i)
			continue
		}
		if at.LSN > seg.to.LSN {
			continue // the feed is behind the watch
		}
		if len(seg.changes) == 0 {
			w.positions[i].At = seg.to
		} else {
			changed = append(changed, i)
		}
	}

	// The events come last, so that their cursors have the new positions of the quiet partitions.
	for _, i := range changed {
		changes := segments[i].changesAfter(w.positions[i].At)
		if err := w.advance(i, segments[i].to, changes); err != nil {
			return nil, err
		}
	}
	return behind, nil
}

// advance moves the position of a partition, and reports the changes up to there.
func (w *watch) advance(i int, to partition.Position, changes []api.Change) error {
	w.positions[i].At = to
	if w.database != kvwire.AllDatabases { // primaries send the changes of all databases
		changes = slices.DeleteFunc(changes, func(c api.Change) bool { return c.Database != w.database })
	}
	if len(changes) == 0 {
		return nil
	}
	return w.send(changes)
}

// send sends an event.
func (w *watch) send(changes []api.Change) error {
	if changes == nil {
		changes = []api.Change{}
	}
	w.number++
	w.reported = time.Now()
	cursor := encodeCursor(w.number, w.positions, w.scope)
	return w.emit(api.WatchEvent{Number: w.number, Changes: changes, Cursor: cursor})
}
