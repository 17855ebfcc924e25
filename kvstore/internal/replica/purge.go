package replica

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// A large collection is stored under many keys: its head is the value of the client's key, and its
// pages have keys of their own. DEL deletes only the head, so that it is quick at any size. The
// pages stay behind, and so does their marker, a key that says that they exist: see package
// pagekey. The DEL gives the marker the value "abandoned".
//
// This file is the purge, which deletes the pages of each abandoned marker, and then the marker.
// The primary does that through the log, so that all copies stay equal. audit.go finds the unused
// pages whose markers no request has abandoned.

const (
	purgeInterval = time.Second
	// purgeKeys and purgeBytes limit the deletions in one log entry.
	purgeKeys  = 2048
	purgeBytes = 256 << 10
	// maxQueuedBytes limits a [markerQueue]. It is enough for one DEL of 100,000 large collections.
	maxQueuedBytes = 16 << 20
)

// markerQueue has the keys of [markers] that wait for their turn. It drops those that do not fit, and the
// next [audit] finds them again in the storage.
type markerQueue struct {
	keys  [][]byte
	bytes int
}

func (q *markerQueue) add(key []byte) {
	const overhead = 32
	if q.bytes < maxQueuedBytes {
		q.keys = append(q.keys, key)
		q.bytes += len(key) + overhead
	}
}

// markers is what a replica remembers about the markers in its partition, so that it need not
// search the storage for unused pages all the time. A marker is a key that says that a collection
// has pages, see [pagekey.Marker]. It becomes abandoned when no collection uses these pages any
// more.
//
// For example, DEL of a large list commits the deletion of the list's key, and the value
// "abandoned" for its marker. The commit adds the marker to the queue here. About a second later,
// [Node.purgePages] takes it from the queue, and deletes the list's pages.
type markers struct {
	// exist is set if the partition may have [markers]. written is set if it has committed anything
	// since the last [audit] began. An audit is skipped unless both are set, or it is needed for
	// another reason.
	exist, written atomic.Bool
	// otherDatabases is set once a commit has written a collection outside database 0. Only those
	// can have misplaced pages: see misplaced.go.
	otherDatabases atomic.Bool

	mu sync.Mutex
	// abandoned are the keys of the [markers] whose pages wait for the purge.
	abandoned markerQueue

	// audit is used only by the goroutine of [Node.purgePages], and needs no lock.
	audit audit
}

// committed looks at the writes of a committed entry for [markers] with the value "abandoned". It
// queues these, so that the pages of the deleted collections are deleted too.
func (m *markers) committed(effects []effect.Effect) {
	if !m.written.Load() {
		m.written.Store(true)
	}
	for i := range effects {
		e := &effects[i]
		if e.Type.IsCollection() && e.Key[0] != command.SpaceOf(0) {
			m.otherDatabases.Store(true)
		}
		if e.Key[0] != pagekey.MarkerSpace || e.Kind != effect.Set {
			continue
		}
		m.exist.Store(true)
		if string(e.Value) == pagekey.Abandoned {
			m.add(bytes.Clone(e.Key))
		}
	}
}

func (m *markers) add(abandoned ...[]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range abandoned {
		m.abandoned.add(key)
	}
}

func (m *markers) take() [][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	abandoned := m.abandoned.keys
	m.abandoned = markerQueue{}
	return abandoned
}

// purgePages is the goroutine that deletes the pages that no collection uses any more, in the
// partitions whose primary this node is. Once a second, it purges the abandoned [markers] of each,
// and continues its [audit]. It runs until the context ends.
func (n *Node) purgePages(ctx context.Context) {
	ticker := time.NewTicker(purgeInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		budget := auditedPerInterval
		for r := range n.All() {
			abandoned := r.markers.take()
			if r.Serving() == 0 {
				continue
			}
			if err := r.purge(ctx, abandoned); err != nil {
				n.log.Debug("the pages of deleted collections stay for now", "partition", r.ID(), "error", err)
				r.markers.add(abandoned...)
			}
			budget -= r.continueAudit(ctx, budget)
		}
	}
}

// purge deletes the pages for which some abandoned [markers] stand, and the markers. Each marker
// goes after its pages, so the next primary finds it and can finish the work if this one fails.
func (r *Replica) purge(ctx context.Context, abandoned [][]byte) error {
	if len(abandoned) == 0 {
		return nil
	}
	if err := r.recoverBeforePurge(ctx, abandoned); err != nil {
		return err
	}
	view, err := r.Settle(ctx, nil)
	if err != nil {
		return err
	}
	batch := purgeBatch{replica: r}
	for _, marker := range abandoned {
		if err := batch.addPages(ctx, view, marker); err != nil {
			return err
		}
		if err := batch.add(ctx, marker); err != nil {
			return err
		}
	}
	return batch.flush(ctx)
}

// purgeBatch collects the deletions for one log entry.
type purgeBatch struct {
	replica *Replica
	keys    [][]byte
	bytes   int
}

// addPages adds the deletion of all pages for which an abandoned marker stands, see
// [pagekey.Marker]. These are either all pages of a former collection, or one subtree that a
// command such as LTRIM has cut off.
func (b *purgeBatch) addPages(ctx context.Context, view View, marker []byte) error {
	head, id, _ := pagekey.Split(marker)
	if id.Number != 0 {
		return b.addSubtree(ctx, head, id)
	}
	prefix := pagekey.Prefix(head, id.Generation)
	pages, err := view.Range(ctx, prefix, slices.Concat(prefix, aboveNumbers), false)
	if err != nil {
		return err
	}
	defer pages.Close()
	for err == nil && pages.Entry().Key != nil {
		if page := pages.Entry(); !page.Deleted {
			if err := b.add(ctx, page.Key); err != nil {
				return err
			}
		}
		err = pages.Next()
	}
	return err
}

func (b *purgeBatch) addSubtree(ctx context.Context, head []byte, root collection.PageID) error {
	keyOf := func(number uint64) []byte {
		return pagekey.Page(head, collection.PageID{Generation: root.Generation, Number: number})
	}
	read := func(number uint64) ([]byte, error) {
		page, err := b.replica.uncachedItem(keyOf(number))
		if api.IsValueLost(err) {
			// Any pages below it are deleted with the collection.
			return nil, b.add(ctx, keyOf(number))
		}
		return page.Data, err
	}
	return collection.WalkSubtree(root.Number, read, func(number uint64) error { return b.add(ctx, keyOf(number)) })
}

// aboveNumbers sorts after any number with which a key from [pagekey.Page] ends. Appended to
// [pagekey.Prefix], it gives the end of the range that has all pages of one collection.
var aboveNumbers = bytes.Repeat([]byte{0xff}, 10)

func (b *purgeBatch) add(ctx context.Context, key []byte) error {
	b.keys = append(b.keys, key)
	b.bytes += len(key)
	if len(b.keys) < purgeKeys && b.bytes < purgeBytes {
		return nil
	}
	return b.flush(ctx)
}

// flush commits the collected deletions as one log entry. If the storage is behind with committed
// writes, it first waits for it. Otherwise the purge could fill the overlays until writes of
// clients are held back.
func (b *purgeBatch) flush(ctx context.Context) error {
	if len(b.keys) == 0 {
		return nil
	}
	applier := b.replica.node.applier
	if applier.exceeds(&applier.all, busyTables) {
		if err := applier.catchUpInTurn(ctx, b.replica); err != nil {
			return err
		}
	}
	plan := command.Purge(b.keys).Plan()
	b.keys = nil
	b.bytes = 0
	return b.replica.beginPlan(ctx, plan)()
}
