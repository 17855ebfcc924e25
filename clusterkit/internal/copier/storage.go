package copier

import (
	"context"
	"fmt"
	"runtime/debug"
)

// Item is clusterkit.Item, which documents the fields.
type Item struct {
	Key            string
	Value          []byte
	Epoch, Counter uint64
	Deleted        bool
}

func (i Item) size() int { return len(i.Key) + len(i.Value) }

// Storage has the functions of clusterkit.Storage that a copy needs.
type Storage struct {
	Read  func(ctx context.Context, partitionID, after string, limit int, yield func(Item) bool) error
	Store func(ctx context.Context, partitionID string, items []Item) error
}

const (
	// maxItems limits the items of a page, and firstItems those of a page whose sizes are unknown.
	maxItems   = 1000
	firstItems = 16
	// maxItemBytes limits the key and the value of one item together.
	maxItemBytes = 1 << 30
)

// page selects the items for one call of Storage.Read: those that follow a key, until there are
// MaxItems, or until they have MaxBytes. The last one may exceed MaxBytes by any amount.
type page struct {
	After              string
	MaxItems, MaxBytes int
}

// extent describes the items that a page has turned out to have. Only the page at the end of a
// partition has none.
type extent struct {
	items, bytes int
	// last is the highest key.
	last string
}

// next returns the page that follows these items. It asks for as many as will probably fit, so that
// a query with a LIMIT fetches few rows in vain. The zero extent is followed by the first page.
func (e extent) next(maxBytes int) page {
	if e.items == 0 {
		return page{After: e.last, MaxItems: firstItems, MaxBytes: maxBytes}
	}
	averageSize := max(1, e.bytes/e.items)
	return page{After: e.last, MaxItems: min(maxBytes/averageSize+1, maxItems), MaxBytes: maxBytes}
}

// read passes the items of a page to take, which must not keep their values. It fails if the
// application breaks the order of the keys, because the cursor would then skip items.
func (s Storage) read(ctx context.Context, partitionID string, p page, take func(Item)) (found extent, err error) {
	defer recoverFrom("Storage.Read", &err)
	found.last = p.After
	var invalid error
	hasRoom := func() bool { return invalid == nil && found.items < p.MaxItems && found.bytes < p.MaxBytes }
	err = s.Read(ctx, partitionID, p.After, p.MaxItems, func(item Item) bool {
		if !hasRoom() {
			return false
		}
		invalid = checkItem(item, found.last)
		if invalid != nil {
			return false
		}
		take(item)
		found = extent{items: found.items + 1, bytes: found.bytes + item.size(), last: item.Key}
		return hasRoom()
	})
	switch {
	case invalid != nil:
		return found, invalid
	case err != nil:
		return found, fmt.Errorf("Storage.Read: %w", err)
	default:
		return found, ctx.Err() // a function may give up without an error, and that is not the end
	}
}

func (s Storage) store(ctx context.Context, partitionID string, items []Item) (err error) {
	defer recoverFrom("Storage.Store", &err)
	if err := s.Store(ctx, partitionID, items); err != nil {
		return fmt.Errorf("Storage.Store: %w", err)
	}
	return nil
}

// recoverFrom turns the panic of a function of the application into an error. It must be deferred.
func recoverFrom(function string, err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%s panicked: %v\n%s", function, cause, debug.Stack())
	}
}

func checkItem(item Item, previousKey string) error {
	switch {
	case item.Key == "":
		return fmt.Errorf("Storage.Read has yielded an item without a key, after %.100q: give each item one, for example with a prefix", previousKey)
	case item.Key <= previousKey:
		return fmt.Errorf(`Storage.Read has yielded the key %.100q after %.100q: yield only keys above "after", each once, sorted by their bytes (in PostgreSQL, use bytea or COLLATE "C")`, item.Key, previousKey)
	case item.Epoch == 0 && item.Counter == 0:
		return fmt.Errorf("Storage.Read has yielded the key %.100q without a Version, so a node could keep an older value: yield the version of its write, or Version{Counter: 1} for data that never had one", item.Key)
	case item.size() > maxItemBytes:
		return fmt.Errorf("Storage.Read has yielded %d bytes for the key %.100q, and the limit is %d: split it into several items", item.size(), item.Key, maxItemBytes)
	default:
		return nil
	}
}
