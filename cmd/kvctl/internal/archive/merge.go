package archive

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// mergeAll writes a new file for each partition that has changes, or pieces of collections. It needs no cluster.
func (r *run) mergeAll(ctx context.Context) error {
	if len(r.unfinished.Changes) == 0 && !slices.ContainsFunc(r.manifest.Files, func(f File) bool { return f.Pieces }) {
		return nil
	}
	if err := r.save(ctx); err != nil {
		return err
	}
	changes := newBuffers[int](flushBytes)
	defer changes.close()
	if err := r.sortChanges(ctx, changes); err != nil {
		return err
	}
	for p, old := range r.manifest.Files {
		changed := len(changes.parts[p]) > 0
		if !changed && !old.Pieces {
			continue
		}
		damage := old.Damage
		all := r.withoutNotes(r.recordsAtCut(ctx, p, changes), &damage)
		f, err := writeLines(ctx, r.to, partitionName(p), r.source.Now(), recordLines, all)
		if err != nil {
			return err
		}
		f.Damage = damage
		f.Taken = old.Taken
		if changed {
			f.Taken = r.unfinished.Changes[len(r.unfinished.Changes)-1].Taken
		}
		r.unfinished.Logs[p].First = len(r.unfinished.Changes)
		if err := r.replace(ctx, p, f); err != nil {
			return err
		}
	}
	return nil
}

// sortChanges adds each change that is not merged yet to the buffer of its partition.
func (r *run) sortChanges(ctx context.Context, byPartition *buffers[int]) error {
	for i, f := range r.unfinished.Changes {
		err := readLines(ctx, r.to, f, changeLines, func(c change) error {
			if c.Partition < 0 || c.Partition >= r.manifest.Partitions {
				return fmt.Errorf("it is corrupted: there is no partition %d", c.Partition)
			}
			if i < r.unfinished.Logs[c.Partition].First {
				return nil
			}
			line, err := changeLines.appendTo(c, nil)
			if err != nil {
				return err
			}
			return byPartition.add(c.Partition, line)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// recordsAtCut returns the file of a partition with its sorted changes applied, and with the elements of
// collections in place of their pieces.
func (r *run) recordsAtCut(ctx context.Context, p int, byPartition *buffers[int]) bulk.Records {
	file := r.manifest.Files[p]
	records := bulk.Prefetch(ctx, func(ctx context.Context) bulk.Records { return readRecords(ctx, r.to, file) })
	if len(byPartition.parts[p]) > 0 {
		records = merged(records, func(yield func(change, error) bool) {
			changeLines.decode(byPartition.reader(p))(yield)
		})
	}
	return bulk.Assemble(records)
}

// merged returns the records without a change, and then the last value of each changed key.
// It reads the changes twice, so that their values need not fit into memory.
func merged(records bulk.Records, changes iter.Seq2[change, error]) bulk.Records {
	digest := func(r bulk.Record) [sha256.Size]byte { return sha256.Sum256([]byte(identity(r))) } // keys may be long
	return func(yield func(bulk.Record, error) bool) {
		remaining := map[[sha256.Size]byte]int{}
		for c, err := range changes {
			if err != nil {
				yield(bulk.Record{}, err)
				return
			}
			remaining[digest(c.Record())]++
		}
		for r, err := range records {
			if (err != nil || remaining[digest(r)] == 0) && !yield(r, err) {
				return
			}
		}
		for c, err := range changes {
			id := digest(c.Record())
			if remaining[id]--; (err != nil || remaining[id] == 0 && !c.Deleted) && !yield(c.Record(), err) {
				return
			}
		}
	}
}
