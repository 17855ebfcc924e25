package storagetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

var (
	errPanic = errors.New("panicked")
	errHang  = errors.New("has not returned")
)

// firstPartition is the lowest number that newPartition uses. The lower ones are for the checks
// that need particular IDs.
const firstPartition = 200

// subject is the storage under test. Its methods call the storage as the library does, and turn
// panics and hangs into errors.
type subject struct {
	storage clusterkit.Storage
	options Options
	// prefersStoreAll makes store call Options.StoreAll, unless such a call is already running.
	prefersStoreAll bool
	// inStoreAll keeps the calls of Options.StoreAll from overlapping, as the library does.
	inStoreAll sync.Mutex
	hasHung    atomic.Bool

	nextPartition int
	// used has the partitions that the running check may have written to.
	used []string
}

func newSubject(storage clusterkit.Storage, options Options) *subject {
	return &subject{storage: storage, options: options, nextPartition: firstPartition}
}

// newPartition returns the ID of a partition that no check has used.
func (s *subject) newPartition() string {
	s.nextPartition++
	return s.partition(s.nextPartition - 1)
}

// partition returns the ID of a partition, which is deleted after the running check.
func (s *subject) partition(number int) string {
	s.used = append(s.used, partitionID(number))
	return partitionID(number)
}

// cleanUp deletes the partitions of the last check. It returns only a panic or a hang, because
// Delete has its own rules.
func (s *subject) cleanUp(ctx context.Context) error {
	used := s.used
	s.used = nil
	for _, id := range used {
		if s.hasHung.Load() {
			break
		}
		if err := s.delete(ctx, id); isCrash(err) {
			return err
		}
	}
	return nil
}

// isCrash reports whether a call has panicked or hung, as opposed to returning an error.
func isCrash(err error) bool { return errors.Is(err, errPanic) || errors.Is(err, errHang) }

// call runs a function of the storage. After a hang, its goroutine stays behind.
func (s *subject) call(ctx context.Context, name string, function func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		// This result remains if the function ends its goroutine, as t.Fatal does.
		err := fmt.Errorf("%s %w: it called runtime.Goexit", name, errPanic)
		defer func() {
			if cause := recover(); cause != nil {
				err = fmt.Errorf("%s %w: %v\n%s", name, errPanic, cause, debug.Stack())
			}
			done <- err
		}()
		if err = function(ctx); err != nil {
			err = fmt.Errorf("%s returned an error, want nil: %w", name, err)
		}
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(s.options.Timeout):
		s.hasHung.Store(true)
		return fmt.Errorf("%s %w after %s", name, errHang, s.options.Timeout)
	}
}

// store passes copies of items to the storage, in the order of their keys.
func (s *subject) store(ctx context.Context, partitionID string, items ...clusterkit.Item) error {
	return s.storeShared(ctx, partitionID, copyItems(items))
}

// storeShared is like store, but gives the storage the caller's own sorted items.
func (s *subject) storeShared(ctx context.Context, partitionID string, items []clusterkit.Item) error {
	if s.prefersStoreAll && s.inStoreAll.TryLock() {
		defer s.inStoreAll.Unlock()
		return s.storeAll(ctx, map[string][]clusterkit.Item{partitionID: items})
	}
	name := fmt.Sprintf("Store(%s, %s)", partitionID, describeKeys(items))
	return s.call(ctx, name, func(ctx context.Context) error { return s.storage.Store(ctx, partitionID, items) })
}

func (s *subject) storeAll(ctx context.Context, byPartition map[string][]clusterkit.Item) error {
	return s.call(ctx, "StoreAll", func(ctx context.Context) error { return s.options.StoreAll(ctx, byPartition) })
}

func (s *subject) delete(ctx context.Context, partitionID string) error {
	name := fmt.Sprintf("Delete(%s)", partitionID)
	return s.call(ctx, name, func(ctx context.Context) error { return s.storage.Delete(ctx, partitionID) })
}

// page is the result of one call of Read.
type page struct {
	items []clusterkit.Item
	// ignoredStop is set if Read called yield again after it had returned false.
	ignoredStop bool
}

// read calls Read once. yield returns false for item number stopAt.
func (s *subject) read(ctx context.Context, partitionID, after string, limit, stopAt int) (page, error) {
	var mu sync.Mutex // a Read that hangs may still yield
	var p page
	yield := func(item clusterkit.Item) bool {
		mu.Lock()
		defer mu.Unlock()
		if len(p.items) == stopAt {
			p.ignoredStop = true
			return false
		}
		item.Key = strings.Clone(item.Key)
		item.Value = bytes.Clone(item.Value)
		p.items = append(p.items, item)
		return len(p.items) < stopAt
	}
	name := fmt.Sprintf("Read(%s, after %s, limit %d)", partitionID, quote(after), limit)
	err := s.call(ctx, name, func(ctx context.Context) error { return s.storage.Read(ctx, partitionID, after, limit, yield) })
	mu.Lock()
	defer mu.Unlock()
	return p, err
}

// readPage returns the items of one call of Read.
func (s *subject) readPage(ctx context.Context, partitionID, after string, limit int) ([]clusterkit.Item, error) {
	p, err := s.read(ctx, partitionID, after, limit, limit)
	return p.items, err
}

// list returns all items above after. It calls Read until a call yields nothing.
func (s *subject) list(ctx context.Context, partitionID, after string, limit int) ([]clusterkit.Item, error) {
	var all []clusterkit.Item
	for len(all) <= 2*batchItems {
		items, err := s.readPage(ctx, partitionID, after, limit)
		if err != nil || len(items) == 0 {
			return all, err
		}
		for _, item := range items {
			if item.Key <= after {
				return nil, fmt.Errorf("Storage.Read yielded the key %s after %s, want a higher key", quote(item.Key), quote(after))
			}
			after = item.Key
		}
		all = append(all, items...)
	}
	return nil, fmt.Errorf("Storage.Read yielded %d items, which is more than were stored", len(all))
}

// expect returns an error unless a partition has exactly these items.
func (s *subject) expect(ctx context.Context, partitionID string, want ...clusterkit.Item) error {
	return s.expectAbove(ctx, partitionID, "", batchItems, want)
}

// expectAbove returns an error unless pages of a size have exactly those items of stored that are
// above after. If the storage may purge tombstones, they may be missing.
func (s *subject) expectAbove(ctx context.Context, partitionID, after string, limit int, stored []clusterkit.Item) error {
	got, err := s.list(ctx, partitionID, after, limit)
	if err != nil {
		return err
	}
	want := slices.DeleteFunc(sorted(stored), func(item clusterkit.Item) bool {
		isPurged := item.Deleted && s.options.PurgesTombstones && !hasKey(got, item.Key)
		return item.Key <= after || isPurged
	})
	if err := compareItems(got, want); err != nil {
		return fmt.Errorf("Read(%s, after %s, limit %d) and the following pages %w", partitionID, quote(after), limit, err)
	}
	return nil
}

// storeAndExpect stores items in an empty partition, and reads them back.
func (s *subject) storeAndExpect(ctx context.Context, partitionID string, items ...clusterkit.Item) error {
	if err := s.store(ctx, partitionID, items...); err != nil {
		return err
	}
	return s.expect(ctx, partitionID, items...)
}

// expectWinner stores two items of one key in a new partition, one after the other. The partition
// must then have the winner.
func (s *subject) expectWinner(ctx context.Context, first, second, winner clusterkit.Item) error {
	id := s.newPartition()
	if err := s.store(ctx, id, first); err != nil {
		return err
	}
	if err := s.store(ctx, id, second); err != nil {
		return err
	}
	return during(s.expect(ctx, id, winner), "after a Store of %s and then of %s", describe(first), describe(second))
}

// during adds the circumstances to an error. It returns nil for nil.
func during(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), err)
}
