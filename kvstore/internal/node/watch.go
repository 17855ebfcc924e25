package node

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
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

// WatchRequest selects the keys of a watch.
type WatchRequest struct {
	Prefix []byte
	// Cursor continues an earlier watch. Without it, the watch starts with the next change.
	Cursor string
}

// watch reads the changes of several partitions from their primaries. Each partition has a
// position, and its changes count only if they continue from there. So every change is
// reported once, whichever node it was read from.
type watch struct {
	router *Router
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
func (rt *Router) Watch(ctx context.Context, req WatchRequest, emit func(api.WatchEvent) error) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	defer context.AfterFunc(rt.watches, end)()
	w := &watch{router: rt, prefix: req.Prefix, emit: emit}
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
	m := w.router.node.cluster.Map()
	if m == nil {
		_, err := w.router.partition(nil)
		return err
	}
	w.scope = append([]byte(m.ClusterUUID), w.prefix...)
	if cursor != "" {
		var err error
		if w.number, w.read, err = decodeWatch(cursor, w.scope); err != nil || w.read[len(w.read)-1].Partition >= len(m.Partitions) {
			return errBadCursor(errors.New("it is not from a watch of this cluster with this prefix"))
		}
		return nil
	}
	if m.Config.Hash == clusterkit.HashCRC16Slots && hasTag(w.prefix) {
		part, err := w.router.partition(w.prefix)
		if err != nil {
			return err
		}
		w.read = []progress{{Partition: part}}
	} else if len(m.Partitions) > maxWatched {
		return api.Errorf(api.CodeBadRequest, "prefix: the cluster has more than %d partitions, so use a prefix with a complete {tag}", maxWatched)
	} else {
		for i := range m.Partitions {
			w.read = append(w.read, progress{Partition: i})
		}
	}
	for retries := w.router.node.Retries(ctx); retries.Next(); {
		err := w.locate(ctx)
		if !retries.Again(err) {
			return err
		}
	}
	return api.Errorf(api.CodeUnavailable, "some partitions have no primary that serves: retry")
}

// locate asks for the current positions of the partitions that have none yet.
func (w *watch) locate(ctx context.Context) error {
	m := w.router.node.cluster.Map()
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
	node := w.router.node
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, end := context.WithCancel(ctx)
	defer end()
	m := node.cluster.Map()
	primaries := w.primaries(m)
	for id := range primaries {
		primary := m.Node(id)
		if primary == nil {
			continue
		}
		wg.Go(func() {
			defer node.recoverRequest(func(err error) {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.err = err
				end()
			})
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
		changed := node.Changed()
		if !sameGroups(primaries, w.primaries(node.cluster.Map())) {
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

func sameGroups(a, b map[string][]int) bool {
	if len(a) != len(b) {
		return false
	}
	for id := range a {
		if !slices.Equal(a[id], b[id]) {
			return false
		}
	}
	return true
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
	if from.ID == w.router.node.id {
		return w.router.node.changes(ctx, req)
	}
	return w.router.watching.changes(ctx, from.IP, req)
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

// The cursor of a watch is encoded in unpadded base64 for URLs, with numbers as unsigned
// varints:
//
//	format (1) | number of the event | count | partition, epoch, LSN ... | CRC32C (4)
//
// The CRC also covers the UUID of the cluster and the prefix.
const watchFormat = 2

func encodeWatch(number uint64, read []progress, scope []byte) string {
	b := append(make([]byte, 0, 16+8*len(read)), watchFormat)
	b = binary.AppendUvarint(binary.AppendUvarint(b, number), uint64(len(read)))
	for _, p := range read {
		b = binary.AppendUvarint(b, uint64(p.Partition))
		b = binary.AppendUvarint(binary.AppendUvarint(b, p.At.Epoch), p.At.LSN)
	}
	b = binary.LittleEndian.AppendUint32(b, watchChecksum(b, scope))
	return base64.RawURLEncoding.EncodeToString(b)
}

func watchChecksum(b, scope []byte) uint32 {
	return crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, scope)
}

func decodeWatch(text string, scope []byte) (number uint64, read []progress, err error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < 5 || b[0] != watchFormat || watchChecksum(b[:len(b)-4], scope) != binary.LittleEndian.Uint32(b[len(b)-4:]) {
		return 0, nil, errCursor
	}
	b = b[1 : len(b)-4]
	next := func() uint64 {
		n, size := binary.Uvarint(b)
		if size <= 0 {
			err = errors.Join(err, errCursor)
			return 0
		}
		b = b[size:]
		return n
	}
	number = next()
	count := next()
	if count == 0 || count > uint64(min(len(b), maxWatched)) {
		return 0, nil, errCursor
	}
	for i := range int(count) {
		p := progress{Partition: int(next()), At: partition.Position{Epoch: next(), LSN: next()}}
		if i > 0 && p.Partition <= read[i-1].Partition || p.Partition < 0 || p.At.Epoch == 0 {
			err = errCursor
		}
		read = append(read, p)
	}
	return number, read, err
}
