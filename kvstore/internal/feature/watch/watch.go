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
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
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

// Watcher serves the watches of one node.
type Watcher struct {
	core   *core.Core
	source Source
	open   context.Context
	end    context.CancelFunc
	hub    *hub
	feeds  sync.WaitGroup

	mu sync.Mutex
	// reads has maxReads slots for each primary.
	reads map[string]chan struct{}
}

// New returns the watcher of a node. The caller must close it.
func New(c *core.Core) *Watcher {
	open, end := context.WithCancel(context.Background())
	wr := &Watcher{core: c, open: open, end: end, hub: newHub(), reads: map[string]chan struct{}{}}
	c.Replicas.GroupExpiries(wr.expiryGroup)
	wr.feeds.Go(func() { wr.runFeeds(open) })
	return wr
}

// expiryGroup gives each watched prefix a group of its own.
func (wr *Watcher) expiryGroup(stored string) string {
	_, key, ok := command.SplitKey([]byte(stored))
	if !ok {
		return ""
	}
	prefix, watched := wr.source.Watched(key)
	if !watched {
		return ""
	}
	return stored[:1+len(prefix)]
}

// EndWaits ends all watches, now and in the future. Their clients continue on other nodes.
func (wr *Watcher) EndWaits() { wr.Close() }

// Close ends all watches, now and in the future. It may be called again.
func (wr *Watcher) Close() {
	wr.end()
	wr.feeds.Wait()
}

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

// recoverAs is deferred, and turns a panic into an error.
func (wr *Watcher) recoverAs(err *error) {
	if value := recover(); value != nil {
		*err = wr.core.Router.Recovered(value)
	}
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

// start sets the positions at which the watch begins.
func (w *watch) start(ctx context.Context, cursor string) error {
	tagged, err := w.core.Router.PartitionOfPrefix(w.prefix)
	if err != nil {
		return err
	}
	m := w.core.Cluster.Map()
	w.scope = append([]byte(m.ClusterUUID), w.prefix...)
	if w.database != 0 {
		w.scope = append([]byte{byte(w.database)}, w.scope...)
	}
	if cursor != "" {
		if w.number, w.read, err = decodeWatch(cursor, w.scope); err != nil || w.read[len(w.read)-1].Partition >= len(m.Partitions) {
			return errCursor
		}
		return nil
	}
	if tagged >= 0 {
		w.read = []progress{{Partition: tagged}}
	} else if len(m.Partitions) > maxWatched {
		return api.Errorf(api.CodeBadRequest, "prefix: the cluster has more than %d partitions, so use a prefix with a complete {tag}", maxWatched)
	} else {
		for i := range m.Partitions {
			w.read = append(w.read, progress{Partition: i})
		}
	}
	for retries := w.core.Engine.Retries(ctx); retries.Next(); {
		err := w.locate(ctx)
		if !retries.Again(err) {
			return err
		}
	}
	return api.Errorf(api.CodeUnavailable, "some partitions have no primary that serves: retry")
}

// locate asks for the current positions of the partitions that have none yet.
func (w *watch) locate(ctx context.Context) error {
	var unknown []int
	for i := range w.read {
		if w.read[i].At == (partition.Position{}) {
			unknown = append(unknown, i)
		}
	}
	for primary, of := range w.primaries(unknown) {
		answers, err := w.readOwn(ctx, primary, of)
		if err != nil {
			return &peer.NotExecuted{Cause: err}
		}
		if len(answers) < len(of) {
			return engine.ErrNotServing
		}
		for k, a := range answers {
			w.read[of[k]].At = a.To
		}
	}
	return nil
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

// fetchAlone makes a request beside the feeds, when the primary has a free slot.
func (wr *Watcher) fetchAlone(ctx context.Context, primary string, req changesRequest) ([]changesAnswer, error) {
	slots := wr.slots(primary)
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(changesWait + answerTimeout):
		return nil, engine.ErrNotServing // the partitions may have moved
	}
	return wr.fetch(ctx, primary, req)
}

func (wr *Watcher) slots(primary string) chan struct{} {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	if wr.reads[primary] == nil {
		wr.reads[primary] = make(chan struct{}, maxReads)
	}
	return wr.reads[primary]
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
