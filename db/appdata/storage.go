// Package appdata calls the three storage functions of an application, and records their failures. It
// turns their panics into errors, and checks what they return.
package appdata

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
)

// Storage has the functions of clusterkit.Storage. Call them only through its methods.
type Storage struct {
	ReadFunc   func(ctx context.Context, partitionID, after string, limit int, yield func(Item) bool) error
	StoreFunc  func(ctx context.Context, partitionID string, items []Item) error
	DeleteFunc func(ctx context.Context, partitionID string) error
}

// Error is a failure of the application's storage, as opposed to one of the network.
type Error struct{ Cause error }

func (e *Error) Error() string { return e.Cause.Error() }
func (e *Error) Unwrap() error { return e.Cause }

// IsError reports whether err wraps an [Error].
func IsError(err error) bool { return errors.As(err, new(*Error)) }

const (
	// MaxItems limits the items of a page, and firstItems those of a page whose sizes are unknown.
	MaxItems   = 1000
	firstItems = 16
	// BatchBytes is the size at which a page or a batch is full.
	BatchBytes = 1 << 20
	// MaxItemBytes limits the key and the value of one item together.
	MaxItemBytes = 1 << 30
)

// Page selects the items for one call of Storage.Read: those that follow a key, until there are
// MaxItems, or until they have MaxBytes. The last one may exceed MaxBytes by any amount.
type Page struct {
	After              string
	MaxItems, MaxBytes int
}

// Extent describes the items that a page has turned out to have. Only the page at the end of a
// partition has none.
type Extent struct {
	Items, Bytes int
	// Last is the highest key.
	Last string
}

// Next returns the page that follows these items. It asks for as many as will probably fit, so that
// a query with a LIMIT fetches few rows in vain. The zero Extent is followed by the first page.
func (e Extent) Next(maxBytes int) Page {
	if e.Items == 0 {
		return Page{After: e.Last, MaxItems: firstItems, MaxBytes: maxBytes}
	}
	averageSize := max(1, e.Bytes/e.Items)
	return Page{After: e.Last, MaxItems: min(maxBytes/averageSize+1, MaxItems), MaxBytes: maxBytes}
}

// Read passes the items of a page to take, which must not keep their values. It fails if the
// application breaks the order of the keys, because the cursor would then skip items.
func (s Storage) Read(ctx context.Context, partitionID string, p Page, take func(Item)) (found Extent, err error) {
	defer classify("Storage.Read", &err)
	found.Last = p.After
	var invalid error
	hasRoom := func() bool { return invalid == nil && found.Items < p.MaxItems && found.Bytes < p.MaxBytes }
	err = s.ReadFunc(ctx, partitionID, p.After, p.MaxItems, func(item Item) bool {
		if !hasRoom() {
			return false
		}
		invalid = checkItem(item, found.Last)
		if invalid != nil {
			return false
		}
		take(item)
		found = Extent{Items: found.Items + 1, Bytes: found.Bytes + item.Size(), Last: item.Key}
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

// Store stores items, which are sorted by their keys.
func (s Storage) Store(ctx context.Context, partitionID string, items []Item) (err error) {
	defer classify("Storage.Store", &err)
	if err := s.StoreFunc(ctx, partitionID, items); err != nil {
		return fmt.Errorf("Storage.Store: %w", err)
	}
	return nil
}

// Delete deletes all items of a partition.
func (s Storage) Delete(ctx context.Context, partitionID string) (err error) {
	defer classify("Storage.Delete", &err)
	if err := s.DeleteFunc(ctx, partitionID); err != nil {
		return fmt.Errorf("Storage.Delete: %w", err)
	}
	return nil
}

// classify turns the error or the panic of an application's function into an [Error]. It must be deferred.
func classify(function string, err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%s panicked: %v\n%s", function, cause, debug.Stack())
	}
	if *err != nil {
		*err = &Error{Cause: *err}
	}
}

func checkItem(item Item, previousKey string) error {
	switch {
	case item.Key == "":
		return fmt.Errorf("Storage.Read has yielded an item without a key, after %.100q: give each item one, for example with a prefix", previousKey)
	case item.Key <= previousKey:
		return fmt.Errorf(`Storage.Read has yielded the key %.100q after %.100q: yield only keys above "after", each once, sorted by their bytes (in PostgreSQL, use bytea or COLLATE "C")`, item.Key, previousKey)
	case !item.Exists():
		return fmt.Errorf("Storage.Read has yielded the key %.100q without a Version, so a node could keep an older value: yield the version of its write, or Version{Counter: 1} for data that never had one", item.Key)
	case item.Size() > MaxItemBytes:
		return fmt.Errorf("Storage.Read has yielded %d bytes for the key %.100q, and the limit is %d: split it into several items", item.Size(), item.Key, MaxItemBytes)
	default:
		return nil
	}
}
