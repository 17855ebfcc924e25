// Package storagetest checks that a [clusterkit.Storage] follows its contract, as testing/fstest
// does for a file system. It needs no cluster:
//
//	func TestMyStorage(t *testing.T) {
//		storage := openEmptyStorage(t)
//		if err := storagetest.TestStorage(t.Context(), storage, storagetest.Options{}); err != nil {
//			t.Fatal(err)
//		}
//	}
//
// Some rules cannot be seen from outside: that a write survives a power failure, and that Read seeks
// instead of scanning. The check of concurrent writes finds a race only if it occurs, so also run
// the test with the race detector.
package storagetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// Options describe how the application uses its storage. The zero value suits a storage that keeps
// tombstones and accepts any bytes in a key.
type Options struct {
	// PurgesTombstones allows the storage to drop tombstones at any time. Set it only if all writes
	// go through a [clusterkit.DB]. CopyPartitions and Replicate need the tombstones.
	PurgesTombstones bool
	// TextKeys limits the keys and cursors to valid UTF-8 without NUL, as a text column of an SQL
	// database requires. The application must then write no other keys.
	TextKeys bool
	// MaxKeyBytes is the length of the longest key that is tested. Set it to the application's
	// limit. Default 1 KiB, at least 16.
	MaxKeyBytes int
	// MaxValueBytes is the size of the largest value that is tested. Set it to the application's
	// limit. Default 2 MiB, at least 64.
	MaxValueBytes int
	// StoreAll is the function for [clusterkit.DB.GroupCommit]. If it is set, it must follow the
	// rules of Store too.
	StoreAll func(ctx context.Context, byPartition map[string][]clusterkit.Item) error
	// Reopen closes the storage, and opens its data again, as a restart does. If it is set, it is
	// called once, and the data must have survived. Only its result is used afterwards.
	Reopen func() (clusterkit.Storage, error)
	// Timeout is the time after which a call counts as hanging. Default 30 s.
	Timeout time.Duration
}

const (
	defaultKeyBytes   = 1 << 10
	defaultValueBytes = 2 << 20
	defaultTimeout    = 30 * time.Second

	// The checks of other rules than the sizes stay within these.
	leastKeyBytes   = 16
	leastValueBytes = 64

	// probedPartitions is the number of partitions that must be empty. The checks use no others.
	probedPartitions = 1024
)

// TestStorage tests an empty storage. Its error names each broken rule, with what the test saw,
// what it expected, and the usual fix. A panic or a hang of the storage is such an error too. The
// test ends early after a hang, and after a broken rule that the other checks rely on.
//
// TestStorage uses partition-0 to partition-1023. If one of them has an item, it returns an error
// and writes nothing. It deletes its own items, unless a call hangs or ctx ends.
func TestStorage(ctx context.Context, storage clusterkit.Storage, options Options) error {
	options.MaxKeyBytes = cmp.Or(options.MaxKeyBytes, defaultKeyBytes)
	options.MaxValueBytes = cmp.Or(options.MaxValueBytes, defaultValueBytes)
	options.Timeout = cmp.Or(options.Timeout, defaultTimeout)
	if err := cmp.Or(options.validate(), requireFunctions(storage)); err != nil {
		return fmt.Errorf("storagetest: %w", err)
	}
	s := newSubject(storage, options)
	if err := requireEmpty(ctx, s); err != nil {
		return fmt.Errorf("storagetest: %w", err)
	}
	if err := checkRules(ctx, s); err != nil {
		return fmt.Errorf("storagetest: %w", err)
	}
	return nil
}

func (o Options) validate() error {
	switch {
	case o.MaxKeyBytes < leastKeyBytes:
		return fmt.Errorf("Options.MaxKeyBytes is %d: use at least %d, or 0 for the default", o.MaxKeyBytes, leastKeyBytes)
	case o.MaxValueBytes < leastValueBytes:
		return fmt.Errorf("Options.MaxValueBytes is %d: use at least %d, or 0 for the default", o.MaxValueBytes, leastValueBytes)
	case o.Timeout < 0:
		return fmt.Errorf("Options.Timeout is %s: use a positive time, or 0 for the default", o.Timeout)
	default:
		return nil
	}
}

func requireFunctions(storage clusterkit.Storage) error {
	if storage.Read == nil || storage.Store == nil || storage.Delete == nil {
		return errors.New("a function of the Storage is nil: set Read, Store and Delete")
	}
	return nil
}

// requireEmpty protects the data of a storage that is in use, which the checks would delete.
func requireEmpty(ctx context.Context, s *subject) error {
	for number := range probedPartitions {
		items, err := s.readPage(ctx, partitionID(number), "", 1)
		if len(items) > 0 {
			return fmt.Errorf("the storage is not empty: %s has the key %s. Nothing was written: test a new storage, because the test deletes partitions", partitionID(number), quote(items[0].Key))
		}
		if err != nil {
			return cmp.Or(ctx.Err(), emptyPartition.brokenBy(err))
		}
	}
	return nil
}

// checkRules returns the violations of all rules that apply.
func checkRules(ctx context.Context, s *subject) error {
	var violations []error
	for _, r := range rules {
		err := r.run(ctx, s)
		if ctx.Err() != nil {
			return errors.Join(append(violations, ctx.Err())...)
		}
		if err == nil {
			continue
		}
		violations = append(violations, r.brokenBy(err))
		if r.isBasic || s.hasHung.Load() {
			violations = append(violations, errors.New("the remaining rules were not checked"))
			break
		}
	}
	return errors.Join(violations...)
}

func partitionID(number int) string { return fmt.Sprint("partition-", number) }
