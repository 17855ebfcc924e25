package storage

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"runtime/debug"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

const (
	// A window is fragmented if it takes more than minFragmentedReads reads, and these yield less than
	// minBytesPerRead on average.
	minFragmentedReads = 16
	minBytesPerRead    = 40 << 10
	// One window is sampled for every runsPerSample stored batches, so an idle store samples none.
	runsPerSample = 64
	// sampleInterval is the pause after a sample that needed no work.
	sampleInterval = time.Second
)

// defragmenter keeps bulk reads cheap when the values exceed the page cache. Slow writes leave many
// short runs, and a [window] takes a read for each run. So the defragmenter samples windows, counts
// the reads that they would take, and rewrites the files that cause the most.
type defragmenter struct {
	store *Store
	// queue has the partitions that are left in this round.
	queue []uint32
	// cursors has the key at which the next sample of each partition begins.
	cursors map[uint32][]byte
}

// defragment is the goroutine of the [defragmenter].
func (s *Store) defragment(ctx context.Context) {
	d := &defragmenter{store: s, cursors: map[uint32][]byte{}}
	s.newRuns.Add(int64(len(s.Checkpoints())) * runsPerSample) // those from before the start are unknown
	for sleep.For(ctx, sampleInterval) == nil {
		size, _ := s.values.Sizes()
		if size <= s.opts.PageCacheBytes || s.newRuns.Load() < runsPerSample {
			continue
		}
		oneRound := int64(len(s.Checkpoints())) * runsPerSample
		s.newRuns.Store(min(s.newRuns.Load()-runsPerSample, oneRound))
		if !s.retryLater(ctx, "cannot defragment the value log", d.run(ctx)) {
			return
		}
	}
}

// run rewrites files until a sample is not fragmented, or a round ends.
func (d *defragmenter) run(ctx context.Context) error {
	s := d.store
	if len(d.queue) == 0 {
		d.queue = slices.Sorted(maps.Keys(s.Checkpoints()))
	}
	for len(d.queue) > 0 {
		partition := d.queue[0]
		d.queue = d.queue[1:]
		files, err := d.sample(ctx, partition)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
		if len(files) == 0 {
			return nil
		}
		for _, file := range files {
			// A snapshot may keep the old files, and this work is not worth their space.
			if s.pressure() != valuelog.Ample || s.values.UnusedBytes() > TightBytes {
				return nil
			}
			if err := s.rewriteFile(ctx, file, routineRest); err != nil {
				return err
			}
		}
	}
	return nil
}

// sample plans the reads for the next window of a partition, and returns the files to rewrite.
func (d *defragmenter) sample(ctx context.Context, partition uint32) (files []uint32, err error) {
	s := d.store
	from := d.cursors[partition]
	err = s.withSnapshot(partition, func(r *ReadSnapshot) (err error) {
		defer recovered(&err, debug.SetPanicOnFault(true))
		it, err := r.iterator(nil)
		if err != nil {
			return err
		}
		defer it.Close()
		w := s.newWindow(r.generation, false)
		defer w.close()
		w.size = s.opts.ReadAheadBytes
		pace := newPacer(routineRest)
		w.step = func() { pace.step(ctx) }
		it.Seek(r.generation.Key(from))
		w.fill(it)
		if from != nil && w.next == nil {
			// The rest of the partition does not fill a window, and would look fragmented.
			it.Rewind()
			w.fill(it)
		}
		d.cursors[partition] = w.next
		files = d.fragmentedFiles(w)
		return nil
	})
	return files, err
}

// fragmentedFiles returns the files whose rewrite brings the reads of a window down to half of the
// limit, the worst first. It returns none if the window is within the limit.
func (d *defragmenter) fragmentedFiles(w *window) (files []uint32) {
	total, costs := w.values.Costs()
	limit := max(total.Bytes/minBytesPerRead, minFragmentedReads)
	if total.Reads <= limit {
		return nil
	}
	keyShare := min(1, float64(len(w.entries))/float64(total.Bytes))
	mostReadsFirst := func(a, b uint32) int { return cmp.Compare(costs[b].Reads, costs[a].Reads) }
	for _, file := range slices.SortedFunc(maps.Keys(costs), mostReadsFirst) {
		// A rewrite leaves one run for each time that the keys fill its memory.
		keyBytes := int(keyShare * float64(d.store.values.UsedBytes(file)))
		runs := 1 + keyBytes/d.store.opts.ReadAheadBytes
		readsAfter := runs + costs[file].Bytes/valuelog.MaxReadBytes
		if total.Reads > limit/2 && costs[file].Reads > 2*readsAfter && d.store.values.Movable(file) {
			files = append(files, file)
			total.Reads -= costs[file].Reads - readsAfter
		}
	}
	return files
}
