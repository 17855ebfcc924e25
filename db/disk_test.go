package db_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

var errFull = errors.New("no space left on device")

// diskFault is what is wrong with a disk. The zero value is a disk that works.
type diskFault struct {
	// full fails each Store, and torn does so after half of the items, rounded up.
	full, torn bool
	// hangs blocks each Store until the fault ends, and readHangs each Read.
	hangs, readHangs bool
	unreadable       bool
	// delay passes before a Store takes effect, and lag afterwards.
	delay, lag time.Duration
	// readDelay passes in each Read. With readsTakeTurns, it does so under a lock.
	readDelay      time.Duration
	readsTakeTurns bool
	// late makes each Store time out, and commit that much later, as a remote database can.
	late time.Duration
	// pausesUntil makes each Store before that time return a [pausingError].
	pausesUntil time.Time
}

// pausingError blocks the goroutine that inspects it. That pauses a round as SIGSTOP would,
// whereas the pause of a test cluster only stops the network.
type pausingError struct{ until time.Time }

func (pausingError) Error() string { return "paused" }

func (e pausingError) Is(error) bool {
	<-time.After(time.Until(e.until))
	return false
}

// disk has the items of one store. It outlasts the processes of its node.
type disk struct {
	dropsTombstones bool

	mu         sync.Mutex
	fault      diskFault
	partitions map[string][]clusterkit.Item
	commits    int
	readsEnd   time.Time
	// yielded counts the items that Read has returned.
	yielded int
	// seal stays, whatever a test does to the items. Only another file replaces it.
	seal string
}

func (d *disk) set(fault diskFault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = fault
}

func (d *disk) state() (fault diskFault, commits int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fault, d.commits
}

func byKey(item clusterkit.Item, key string) int { return strings.Compare(item.Key, key) }

func (d *disk) storage() clusterkit.Storage {
	store := func(ctx context.Context, partitionID string, items []clusterkit.Item) error {
		return d.storeAll(ctx, map[string][]clusterkit.Item{partitionID: items})
	}
	return clusterkit.Storage{Read: d.read, Store: store, Delete: d.drop}
}

// poison begins the keys that the disk can neither store nor read.
const poison = "\x00poison"

func (d *disk) read(ctx context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
	for fault, _ := d.state(); fault.readHangs && ctx.Err() == nil; fault, _ = d.state() {
		_ = sleep.For(ctx, 100*time.Millisecond)
	}
	_ = sleep.For(ctx, d.delayOfRead())
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fault.unreadable || strings.HasPrefix(after, poison) {
		return errors.New("input/output error")
	}
	held := d.partitions[partitionID]
	first, _ := slices.BinarySearchFunc(held, after+"\x00", byKey)
	for _, item := range held[first:] {
		d.yielded++
		if !yield(item) {
			break
		}
	}
	return nil
}

func (d *disk) delayOfRead() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.fault.readsTakeTurns {
		return d.fault.readDelay
	}
	delay := max(0, time.Until(d.readsEnd)) + d.fault.readDelay
	d.readsEnd = time.Now().Add(delay)
	return delay
}

func (d *disk) storeAll(ctx context.Context, byPartition map[string][]clusterkit.Item) error {
	fault, _ := d.state()
	for fault.hangs && ctx.Err() == nil {
		_ = sleep.For(ctx, 100*time.Millisecond)
		fault, _ = d.state()
	}
	_ = sleep.For(ctx, fault.delay)
	if time.Now().Before(fault.pausesUntil) {
		return pausingError{fault.pausesUntil}
	}
	if fault.late > 0 {
		for partitionID, items := range byPartition {
			time.AfterFunc(fault.late, func() { d.put(partitionID, items...) })
		}
		return context.DeadlineExceeded
	}
	if fault.full || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), errFull)
	}
	for partitionID, items := range byPartition {
		if err := checkBatch(items); err != nil {
			return err
		}
		if fault.torn {
			d.put(partitionID, items[:(len(items)+1)/2]...)
			return errFull
		}
		d.put(partitionID, items...)
	}
	_ = sleep.For(ctx, fault.lag)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.commits++
	return nil
}

// checkBatch holds the library to the documentation of Storage.Store.
func checkBatch(items []clusterkit.Item) error {
	for i, item := range items {
		switch {
		case strings.HasPrefix(item.Key, poison):
			return errors.New("invalid byte in key")
		case i >= 1000, item.Value == nil, i > 0 && items[i-1].Key >= item.Key:
			return fmt.Errorf("item %d of a batch breaks the contract: %q", i, item.Key)
		}
	}
	return nil
}

func (d *disk) put(partitionID string, items ...clusterkit.Item) {
	d.mu.Lock()
	defer d.mu.Unlock()
	held := d.partitions[partitionID]
	for _, item := range items {
		i, found := slices.BinarySearchFunc(held, item.Key, byKey)
		if found && held[i].Version.After(item.Version) {
			continue
		}
		if found {
			held = slices.Delete(held, i, i+1)
		}
		if !item.Deleted || !d.dropsTombstones {
			held = slices.Insert(held, i, item)
		}
	}
	d.partitions[partitionID] = held
}

func (d *disk) drop(_ context.Context, partitionID string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.partitions, partitionID)
	return nil
}

func (d *disk) items(partitionID string) []clusterkit.Item {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.partitions[partitionID])
}

func (d *disk) swapSeal(_ context.Context, next string) (previous string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	previous, d.seal = d.seal, next
	return previous, nil
}

// purge removes all tombstones.
func (d *disk) purge() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for partitionID, held := range d.partitions {
		d.partitions[partitionID] = slices.DeleteFunc(held, func(item clusterkit.Item) bool { return item.Deleted })
	}
}

// corrupt changes the value of a key, but not its version.
func (d *disk) corrupt(key string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, held := range d.partitions {
		if i, found := slices.BinarySearchFunc(held, key, byKey); found {
			held[i].Value = []byte("corrupt")
		}
	}
}

// databaseFile is the content of a disk.
type databaseFile struct {
	partitions map[string][]clusterkit.Item
	seal       string
}

func (d *disk) copyFile() databaseFile {
	d.mu.Lock()
	defer d.mu.Unlock()
	file := databaseFile{partitions: map[string][]clusterkit.Item{}, seal: d.seal}
	for partitionID, held := range d.partitions {
		file.partitions[partitionID] = slices.Clone(held)
	}
	return file
}

func (d *disk) replaceFile(file databaseFile) {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.partitions)
	maps.Copy(d.partitions, file.partitions)
	d.seal = file.seal
}
