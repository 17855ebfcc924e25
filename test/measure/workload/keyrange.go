package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// KeyRange identifies the keys of one run. Every workload numbers its keys from 0, under a prefix
// that contains the run ID.
type KeyRange struct {
	RunID string
	Count int
}

// NewRunID returns a random ID, which keeps the keys of different runs apart.
func NewRunID() string { return fmt.Sprintf("%08x", rand.Uint32()) }

var runIDPattern = regexp.MustCompile(`^[0-9a-f]{8}$`)

// Validate rejects a range that no run can have written. The error names the flag.
func (r KeyRange) Validate() error {
	if !runIDPattern.MatchString(r.RunID) {
		return fmt.Errorf("--run is %q: use the eight hexadecimal digits that loadtest run printed", r.RunID)
	}
	if r.Count < 1 {
		return fmt.Errorf("--keys is %d: use the number of keys that loadtest run printed", r.Count)
	}
	return nil
}

// Prefix returns the prefix that all keys in the range share.
func (r KeyRange) Prefix() string { return keyPrefix(r.RunID) }

func (r KeyRange) String() string {
	return numberedKey(r.RunID, 0) + " to " + numberedKey(r.RunID, uint64(r.Count-1))
}

func keyPrefix(runID string) string { return "loadtest/" + runID + "/" }

func numberedKey(runID string, number uint64) string {
	return fmt.Sprintf("%s%012d", keyPrefix(runID), number)
}

// concurrentDeletes is the number of requests that Delete keeps in flight.
const concurrentDeletes = 64

// Delete deletes the keys by name, so it needs no scan and cannot match other keys. It stops at
// the first key that it cannot delete within timeout. It reports whether the range was already
// empty, as it is with a mistyped run ID.
func (r KeyRange) Delete(ctx context.Context, store target.Target, timeout time.Duration) (wasEmpty bool, err error) {
	var found atomic.Bool
	err = timing.Each(ctx, concurrentDeletes, r.Count, func(ctx context.Context, _, number int) error {
		key := numberedKey(r.RunID, uint64(number))
		if !found.Load() && mayExist(ctx, store, key) {
			found.Store(true)
		}
		return deleteKey(ctx, store, key, timeout)
	})
	return !found.Load(), err
}

// mayExist reports false only if the store confirms that the key is missing.
func mayExist(ctx context.Context, store target.Target, key string) bool {
	result, err := store.Do(ctx, target.Op{Kind: target.Get, Key: key})
	return err != nil || result.Found
}

// deleteKey retries until timeout, even after an unknown outcome, because a delete is idempotent.
func deleteKey(ctx context.Context, store target.Target, key string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		_, err := store.Do(ctx, target.Op{Kind: target.Delete, Key: key})
		if err == nil {
			return nil
		}
		if target.Denial(err) != nil || !timing.Wait(ctx.Done(), refusedPause) {
			return fmt.Errorf("delete %s: %w", key, err)
		}
	}
}

// writtenKeys returns the range up to the last key that the run tried to write. The range is empty
// if the store rejected every write.
func (l *load) writtenKeys() KeyRange {
	if !l.mayHaveWritten.Load() {
		return KeyRange{RunID: l.keys.run}
	}
	count := l.keys.len()
	for count > 0 && !l.keys.at(count-1).written() {
		count--
	}
	return KeyRange{RunID: l.keys.run, Count: int(count)}
}
