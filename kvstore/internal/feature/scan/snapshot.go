package scan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// scan reads the keys of one partition under a prefix, in pages from one snapshot.
//
// Invariant: a scan does not change after its first page. So several pages may be read at once, and a
// page can be repeated.
type scan struct {
	// id is random, and never 0.
	id       uint64
	view     replica.View
	snapshot *replica.Snapshot
	// database may be [kvwire.AllDatabases].
	database int
	// prefix is as clients write it.
	prefix []byte
	// whole is set if the scan reads all keys and values of the partition, as a backup does.
	whole bool
	// pieces is [Query.Pieces].
	pieces bool
	// lastCopy is set if the partition had no other in-sync copy at the first page.
	lastCopy bool
}

// begin takes a snapshot of the keys that a cursor selects. The caller must close the scan.
func begin(ctx context.Context, view replica.View, c cursor) (*scan, error) {
	database := c.scope()
	prefix := c.prefix
	var storedPrefix []byte
	if database != kvwire.AllDatabases && !c.pieces {
		storedPrefix = command.StoredKey(database, prefix)
	}
	snapshot, err := view.Snapshot(ctx, storedPrefix)
	if err != nil {
		return nil, err
	}
	if c.pieces { // a backup or an export
		snapshot.ReadAhead()
	}
	return &scan{
		id:       1 + rand.Uint64N(1<<63),
		view:     view,
		snapshot: snapshot,
		database: database,
		prefix:   bytes.Clone(prefix),
		pieces:   c.pieces,
	}, nil
}

// beginUnconfirmed is like [begin] for [Each].
func beginUnconfirmed(ctx context.Context, r *replica.Replica, prefix []byte) (*scan, error) {
	view, err := r.Settle(ctx, prefix)
	if err != nil {
		return nil, err
	}
	snapshot, err := view.UnconfirmedSnapshot(ctx, command.UserKey(prefix))
	if err != nil {
		return nil, err
	}
	return &scan{view: view, snapshot: snapshot, prefix: prefix}, nil
}

// Each calls f for the committed keys with a prefix in database 0, in order, until f returns false.
// It leaves no snapshot behind. It does not confirm the primary, so another node may have later writes.
func Each(ctx context.Context, r *replica.Replica, prefix []byte, f func(api.ScanItem) bool) error {
	s, err := outlastLarge(ctx, func() (*scan, error) { return beginUnconfirmed(ctx, r, prefix) })
	if err != nil {
		return err
	}
	defer s.close()

	from := command.UserKey(prefix)
	limit := 8 // most callers stop early
	for from != nil {
		items, next, err := s.page(ctx, from, limit, false)
		if err != nil {
			return err
		}
		for _, item := range items {
			if !f(item) {
				return nil
			}
		}
		from = next
		limit = min(4*limit, api.MaxScanItems)
	}
	return nil
}

func (s *scan) close() { s.snapshot.Close() }

// page returns up to limit items, starting at from, and the key where the next page starts, or nil
// at the end. Both keys are encoded as in the storage. With keysOnly, the items have no values.
//
// Expired values are deleted before they are left out. The error is [engine.ErrNotServing] if that
// is impossible because the view's epoch has ended, or if the snapshot is outdated.
func (s *scan) page(ctx context.Context, from []byte, limit int, keysOnly bool) (items []api.ScanItem, next []byte, err error) {
	maxValue := kvwire.MaxScanBytes
	if keysOnly {
		maxValue = storage.KeysOnly
	}
	p, err := s.read(ctx, from, limit, maxValue)
	if p.largeValue > 0 {
		if err := admitLargeValue(ctx); err != nil {
			return nil, nil, err
		}
		p, err = s.read(ctx, from, limit, p.largeValue)
	}
	if err == nil && s.whole {
		err = s.snapshot.CheckKeys(ctx, p.next) // after the last page, it notices lost keys
	}
	if s.salvages(err) {
		p.lostKeys = true
		err = nil
	}
	if p.lostKeys {
		p.items = append(p.items, lostKeysItem)
	}
	if errors.Is(err, storage.ErrCorrupt) && len(p.items) > 0 && len(p.expired) == 0 && !s.pieces {
		// The client gets what can be read, and the error with the next page.
		last := p.items[len(p.items)-1]
		return p.items, append(command.StoredKey(last.Database, last.Key), 0), nil
	}
	if err != nil {
		return nil, nil, s.readError(err)
	}
	return p.items, p.next, s.view.DeleteExpired(ctx, p.expired)
}

// rawPage is a page whose expired values are not deleted yet.
type rawPage struct {
	items   []api.ScanItem
	expired [][]byte
	// next is the first key that did not fit, or nil.
	next []byte
	// lostKeys is set if a scan that salvages has found that the partition lacks keys.
	lostKeys bool
	// largeValue is the size of the first value, if the page is empty because that was too long to read.
	largeValue int
}

// read fills a page. Expired values count towards its limits. With an error, the page has the keys
// that were read before it. It reads no value from the disk that has more than maxValue bytes.
func (s *scan) read(ctx context.Context, from []byte, limit, maxValue int) (rawPage, error) {
	p := rawPage{items: []api.ScanItem{}}
	if s.pieces { // the pages of a backup are full
		p.items = make([]api.ScanItem, 0, limit)
	}
	size := 0
	for items := range s.spaces(ctx, from, maxValue) {
		for item, err := range items {
			if err != nil && !s.salvages(err) {
				return p, err
			}
			if err != nil && item.Key == nil {
				p.lostKeys = true
				continue
			}
			found, shown := s.item(item, err)
			if !shown {
				continue
			}
			size += len(found.Key) + len(item.Data) + item.Unread
			count := len(p.items) + len(p.expired)
			switch {
			case count == limit, count > 0 && size > kvwire.MaxScanBytes:
				p.next = item.Key
				return p, nil
			case s.view.Expired(item.Value):
				p.expired = append(p.expired, item.Key)
			case item.Unread > 0 && (s.pieces || !item.Type.IsCollection()):
				p.largeValue = item.Unread
				return p, nil
			default:
				p.items = appendItem(p.items, found, limit)
			}
		}
	}
	return p, nil
}

// spaces yields the items of the scan in each key space, in the order of the storage, beginning at from.
func (s *scan) spaces(ctx context.Context, from []byte, maxValue int) iter.Seq[iter.Seq2[storage.Item, error]] {
	return func(yield func(iter.Seq2[storage.Item, error]) bool) {
		for space := from[0]; space < command.SpacesEnd; space++ {
			var items iter.Seq2[storage.Item, error]
			database, _, isDatabase := command.SplitKey([]byte{space, 0})
			switch {
			case isDatabase && s.hasDatabase(database):
				items = s.snapshot.Items(ctx, command.StoredKey(database, s.prefix), from, maxValue)
			case space == pagekey.PageSpace && s.pieces:
				items = s.pagesOfCollections(ctx, from, maxValue)
			default:
				continue
			}
			if !yield(items) {
				return
			}
		}
	}
}

func (s *scan) hasDatabase(database int) bool {
	return s.database == database || s.database == kvwire.AllDatabases
}

// item returns an item as the client of this scan sees it. damage is set if its value cannot be read.
func (s *scan) item(stored storage.Item, damage error) (_ api.ScanItem, shown bool) {
	switch {
	case damage != nil:
		return damagedItem(stored.Key)
	case s.pieces:
		return s.itemWithPiece(stored), true
	default:
		return scanItem(s.view, stored), true
	}
}

// scanItem returns an item as clients see it. A collection has its type and no value.
func scanItem(view replica.View, stored storage.Item) api.ScanItem {
	database, key, _ := command.SplitKey(stored.Key)
	item := api.ScanItem{
		Database: database,
		Key:      key,
		Value:    stored.Data,
		Version:  command.Version(partition.Position{Epoch: stored.Epoch, LSN: stored.LSN}),
		TTL:      view.TTL(stored.Value),
	}
	if stored.Type.IsCollection() {
		item.Type = stored.Type.String()
		item.Value = nil
	}
	return item
}

// readError returns the error to report if a page cannot be read.
func (s *scan) readError(err error) error {
	switch {
	case errors.Is(err, storage.ErrOutdated):
		return engine.ErrNotServing
	case errors.Is(err, storage.ErrCorrupt) && s.pieces && !s.lastCopy:
		// The backup reads the partition again, after the repair or from another primary.
		return fmt.Errorf("partition-%d: %w: %w", s.view.Partition(), err, engine.ErrNotServing)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return api.Errorf(api.CodeUnavailable, "partition-%d: the page was not read in time", s.view.Partition())
	default:
		return api.Errorf(api.CodeUnavailable, "partition-%d: %v", s.view.Partition(), err)
	}
}
