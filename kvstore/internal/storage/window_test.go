package storage

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// readInPages reads a partition as a backup does, and goes on after corrupt values.
func (w *bulkWorld) readInPages(partition uint32) (items []Item, corrupt int) {
	r, err := w.ReadSnapshot(partition)
	must(w.t, err)
	defer r.Close()
	r.ReadAhead()
	for next := []byte{}; next != nil; {
		from, end := next, len(items)+100
		next = nil
		err := r.Items(nil, from, AllValues, func(item Item) bool {
			if len(items) == end {
				next = item.Key
				return false
			}
			items = append(items, item)
			return true
		})
		if damage, ok := errors.AsType[*ItemError](err); ok {
			corrupt++
			next = slices.Concat(damage.Key, []byte{0})
			continue
		}
		must(w.t, err)
	}
	return items, corrupt
}

// mostReadsPerMiB copies, backs up and verifies partition 0, and returns the highest cost.
func (w *bulkWorld) mostReadsPerMiB() (most int64) {
	usage, _, _ := w.Usage(0)
	for _, read := range []func(){
		func() { w.wantItems(0, dump(w.t, w.Store, 0)) },
		func() { items, _ := w.readInPages(0); w.wantItems(0, items) },
		func() { _, err := w.Verify(w.t.Context(), 0, unlimited); must(w.t, err) },
	} {
		before := w.fs.reads.Load()
		read()
		most = max(most, (w.fs.reads.Load()-before)<<20/usage.bytes())
	}
	w.readAhead.mu.Lock()
	defer w.readAhead.mu.Unlock()
	if w.readAhead.free != readAheadWindows*w.opts.ReadAheadBytes {
		w.t.Errorf("only %d bytes have returned to the budget", w.readAhead.free)
	}
	return most
}

func TestBulkReadsTakeFewSystemCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBulkWorld(t, 2, cached)
		w.writeRuns(20, 250, 1000, 10_000)
		if reads := w.mostReadsPerMiB(); reads > 25 {
			t.Errorf("%d reads for each MiB", reads)
		}
	})
}

func TestSlowlyWrittenValuesAreDefragmented(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBulkWorld(t, 8, Options{ReadAheadBytes: 1 << 20, ValueFileBytes: 4 << 20})
		w.writeRuns(800, 1, 3000, 2000)
		if reads := w.mostReadsPerMiB(); reads < 200 {
			t.Fatalf("the values are not fragmented: %d reads for each MiB", reads)
		}
		w.settle()
		if reads := w.mostReadsPerMiB(); reads > 50 {
			t.Errorf("%d reads for each MiB", reads)
		}
		w.powerCycle()
		w.settle()
		if written := w.fs.written.Load(); written > 0 {
			t.Errorf("%d bytes were rewritten a second time", written)
		}
		w.wantIntact()
	})
}

func TestACorruptRecordSparesItsNeighbors(t *testing.T) {
	for name, offset := range map[string]int{"key": -1, "value": 100} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := mixedWorld(t, cached, 10)
				file := filepath.Join(w.opts.Dir, "values", "00000001.values")
				content, err := os.ReadFile(file)
				must(t, err)
				victim := slices.Sorted(maps.Keys(w.model[0]))[50]
				content[bytes.Index(content, []byte(w.model[0][victim]))+offset] ^= 1
				must(t, os.WriteFile(file, content, 0o600))
				delete(w.model[0], victim)

				// A rewrite neither hides the corruption nor spreads it.
				for _, leaving := range []uint32{1, 2} {
					items, corrupt := w.readInPages(0)
					if corrupt != 1 {
						t.Errorf("%d values are corrupt", corrupt)
					}
					w.wantItems(0, items)
					w.drop(leaving)
					w.settle()
				}
				wantDamaged(t, w.Store, 0)
				w.wantItems(3, dump(t, w.Store, 3))
			})
		})
	}
}

func TestVerificationKeepsItsRateWhileValuesMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 256 << 10
		w := newBulkWorld(t, 2, cached)
		w.writeRuns(300, 10, 3000, manyKeys)
		w.drop(1) // the cleanup removes the files under the verification
		began := time.Now()
		size, err := w.Verify(t.Context(), 0, func() int64 { return limit })
		must(t, err)
		if share := float64(size) / time.Since(began).Seconds() / limit; share < 0.9 || share > 1.1 {
			t.Errorf("it ran at %.2f of its limit", share)
		}
		w.wantIntact()
	})
}
