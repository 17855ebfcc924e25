// Package watch reports the changes of the keys with a prefix. It reads them from the logs of
// the primaries, so any node can continue a watch from its cursor.
package watch

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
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
)

// Node is the node on which a [Watcher] runs.
type Node interface {
	ID() string
	Map() *clusterkit.Map
	// PartitionOfPrefix returns the partition of all keys with the prefix, or -1 if they may be
	// in any. It returns an error if the node has no map.
	PartitionOfPrefix(prefix []byte) (int, error)
	Replica(id uint32) *engine.Replica
	Retries(ctx context.Context) engine.Retries
	NewClient() *engine.Client
	// Changed returns a channel that is closed when a role or the map changes.
	Changed() <-chan struct{}
	// NextCommit returns a channel that is closed when a replica commits.
	NextCommit() <-chan struct{}
	// Recovered reports the value of a panic, and returns the error for the client.
	Recovered(value any) error
}

// Watcher serves the watches of one node.
type Watcher struct {
	node Node
	// client is not shared, because requests for changes keep their connections while they wait.
	client *engine.Client
	open   context.Context
	end    context.CancelFunc
}

// New returns the watcher of a node.
func New(n Node) *Watcher {
	open, end := context.WithCancel(context.Background())
	return &Watcher{node: n, client: n.NewClient(), open: open, end: end}
}

// Close ends all watches, now and in the future, and closes idle connections. It may be
// called again.
func (wr *Watcher) Close() {
	wr.end()
	wr.client.Close()
}

// Request selects the keys of a watch.
type Request struct {
	Prefix []byte
	// Cursor continues an earlier watch. Without it, the watch starts with the next change.
	Cursor string
}

// watch reads the changes of several partitions from their primaries. Each partition has a
// position, and its changes count only if they continue from there. So every change is
// reported once, whichever node it was read from.
type watch struct {
	*Watcher
	prefix []byte
	emit   func(api.WatchEvent) error
	// scope is what cursors are valid for: the cluster and the prefix.
	scope []byte

	mu       sync.Mutex
	number   uint64
	read     []progress // by partition
	reported time.Time
	err      error // ends the watch
}

// Watch calls emit for each event until the context ends or emit returns an error. The
// first event has no changes: everything that is written after it is reported. The error
// matches [api.ErrHistoryGone] if the changes after the cursor are no longer known.
func (wr *Watcher) Watch(ctx context.Context, req Request, emit func(api.WatchEvent) error) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	defer context.AfterFunc(wr.open, end)()
	w := &watch{Watcher: wr, prefix: req.Prefix, emit: emit}
	if err := w.start(ctx, req.Cursor); err != nil {
		return err
	}
	if err := w.send(nil); err != nil {
		return err
	}
	for {
		if w.round(ctx); w.err != nil {
			return w.err
		}
		select {
		case <-time.After(watchRetry):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// start sets the positions at which the watch begins.
func (w *watch) start(ctx context.Context, cursor string) error {
	tagged, err := w.node.PartitionOfPrefix(w.prefix)
	if err != nil {
		return err
	}
	m := w.node.Map()
	w.scope = append([]byte(m.ClusterUUID), w.prefix...)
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
	for retries := w.node.Retries(ctx); retries.Next(); {
		err := w.locate(ctx)
		if !retries.Again(err) {
			return err
		}
	}
	return api.Errorf(api.CodeUnavailable, "some partitions have no primary that serves: retry")
}

// locate asks for the current positions of the partitions that have none yet.
func (w *watch) locate(ctx context.Context) error {
	m := w.node.Map()
	for id, of := range w.primaries(m) {
		of = slices.DeleteFunc(of, func(i int) bool { return w.read[i].At != partition.Position{} })
		if len(of) == 0 {
			continue
		}
		answers, err := w.fetch(ctx, m.Node(id), of)
		if err != nil {
			return &engine.NotExecuted{Cause: err}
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

// round asks all primaries for changes until a partition has another primary.
func (w *watch) round(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, end := context.WithCancel(ctx)
	defer end()
	m := w.node.Map()
	primaries := w.primaries(m)
	for id := range primaries {
		primary := m.Node(id)
		if primary == nil {
			continue
		}
		wg.Go(func() {
			defer func() {
				if value := recover(); value != nil {
					w.mu.Lock()
					defer w.mu.Unlock()
					w.err = w.node.Recovered(value)
					end()
				}
			}()
			for ctx.Err() == nil {
				if w.ask(ctx, primary, primaries[id]) == nil {
					continue
				}
				if w.ended() {
					end()
				}
				select { // until the map has another primary
				case <-time.After(watchRetry):
				case <-ctx.Done():
				}
			}
		})
	}
	for ctx.Err() == nil {
		changed := w.node.Changed()
		if !maps.EqualFunc(primaries, w.primaries(w.node.Map()), slices.Equal) {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// primaries returns the indexes of the watched partitions in w.read by primary.
func (w *watch) primaries(m *clusterkit.Map) map[string][]int {
	groups := make(map[string][]int)
	for i := range w.read {
		id := m.Partitions[w.read[i].Partition].Primary
		groups[id] = append(groups[id], i)
	}
	return groups
}

func (w *watch) ended() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err != nil
}

// ask asks a primary once, and reports the changes.
func (w *watch) ask(ctx context.Context, primary *clusterkit.Node, of []int) error {
	answers, err := w.fetch(ctx, primary, of)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range answers {
		if w.err == nil && ctx.Err() == nil {
			w.err = w.report(&answers[i])
		}
	}
	if w.err == nil && time.Since(w.reported) > renewCursor {
		w.err = w.send(nil)
	}
	return w.err
}

// fetch returns the changes of some partitions from a node.
func (w *watch) fetch(ctx context.Context, from *clusterkit.Node, of []int) ([]changesAnswer, error) {
	if from == nil {
		return nil, engine.ErrNotServing
	}
	req := changesRequest{Prefix: w.prefix}
	w.mu.Lock()
	for _, i := range of {
		req.After = append(req.After, w.read[i])
	}
	w.mu.Unlock()
	if from.ID == w.node.ID() {
		return changes(ctx, w.node, req)
	}
	return w.remoteChanges(ctx, from.IP, req)
}

// report sends the changes of an answer, if it continues from the position of its partition.
// The caller holds w.mu.
func (w *watch) report(a *changesAnswer) error {
	i, ok := slices.BinarySearchFunc(w.read, a.Partition, func(p progress, part int) int { return p.Partition - part })
	if !ok || w.read[i].At != a.From {
		return nil
	}
	if a.Gone {
		return api.ErrHistoryGone
	}
	w.read[i].At = a.To
	if len(a.Changes) == 0 {
		return nil
	}
	return w.send(a.Changes)
}

// send sends an event. The caller holds w.mu.
func (w *watch) send(changes []api.Change) error {
	if changes == nil {
		changes = []api.Change{}
	}
	w.number++
	w.reported = time.Now()
	return w.emit(api.WatchEvent{Number: w.number, Changes: changes, Cursor: encodeWatch(w.number, w.read, w.scope)})
}
