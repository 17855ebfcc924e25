package replica

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// A deleted collection leaves its pages behind. The primary deletes them through the log, so that all
// copies stay equal: first the pages of an abandoned marker, and then the marker. This file does that,
// and audit.go finds the markers that no write has abandoned.

const (
	purgeInterval = time.Second
	// purgeKeys and purgeBytes limit the deletions in one log entry.
	purgeKeys  = 2048
	purgeBytes = 256 << 10
	// maxAbandoned limits the markers that a replica remembers. An audit finds the others.
	maxAbandoned = 8192
)

// markers is what the commits of a replica have shown of its markers.
type markers struct {
	// exist is set if the partition may have any. written is set by each commit.
	exist, written atomic.Bool
	// otherDatabases is set once a commit has written a collection outside database 0.
	otherDatabases atomic.Bool

	mu        sync.Mutex
	abandoned [][]byte

	// audit belongs to [Node.purgePages].
	audit audit
}

// committed notes the effects of an entry.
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
	room := maxAbandoned - len(m.abandoned)
	m.abandoned = append(m.abandoned, abandoned[:min(room, len(abandoned))]...)
}

func (m *markers) take() [][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	abandoned := m.abandoned
	m.abandoned = nil
	return abandoned
}

// purgePages deletes the pages without a head in the partitions that this node leads, until the context ends.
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

// purge deletes abandoned markers with their pages.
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

// addPages adds all pages for which a marker stands.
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
		return page.Data, err
	}
	return collection.WalkSubtree(root.Number, read, func(number uint64) error { return b.add(ctx, keyOf(number)) })
}

// aboveNumbers sorts after the number of any page.
var aboveNumbers = bytes.Repeat([]byte{0xff}, 10)

func (b *purgeBatch) add(ctx context.Context, key []byte) error {
	b.keys = append(b.keys, key)
	b.bytes += len(key)
	if len(b.keys) < purgeKeys && b.bytes < purgeBytes {
		return nil
	}
	return b.flush(ctx)
}

// flush commits the deletions. It waits while the storage is behind, before the writes of clients would have to.
func (b *purgeBatch) flush(ctx context.Context) error {
	if len(b.keys) == 0 {
		return nil
	}
	applier := b.replica.node.applier
	if applier.exceeds(&applier.all, busyTables) {
		if err := applier.catchUp(ctx, b.replica); err != nil {
			return err
		}
	}
	plan := command.Purge(b.keys).Plan()
	b.keys = nil
	b.bytes = 0
	return b.replica.beginPlan(ctx, plan)()
}
