package archive

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// changeSet has the changes that roll the snapshots of partitions forward to a cut. It keeps them in a
// temporary file, sorted by partition.
type changeSet struct {
	byPartition *buffers[int]
	// prefix selects the keys, in all databases.
	prefix string
}

// readChanges verifies and sorts files with changes, which are in the order of the logs. For partition p,
// it skips the files before the index first[p]. The caller closes the set.
func readChanges(ctx context.Context, from Place, files []File, first []int, prefix string) (*changeSet, error) {
	s := &changeSet{byPartition: newBuffers[int](flushBytes), prefix: prefix}
	for i, f := range files {
		err := readLines(ctx, from, f, changeLines, func(c change) error {
			if c.Partition < 0 || c.Partition >= len(first) {
				return fmt.Errorf("it is corrupted: there is no partition %d", c.Partition)
			}
			if i < first[c.Partition] || !s.selects(c.Record()) {
				return ctx.Err()
			}
			line, err := changeLines.appendTo(c, nil)
			if err != nil {
				return err
			}
			return s.byPartition.add(c.Partition, line)
		})
		if err != nil {
			s.close()
			return nil, err
		}
	}
	return s, nil
}

// selects reports whether a record has the prefix. A note without a key is about all keys of its partition.
func (s *changeSet) selects(r bulk.Record) bool {
	return strings.HasPrefix(r.Key, s.prefix) || r.Key == "" && r.Note() != ""
}

// has reports whether a partition has changes.
func (s *changeSet) has(partition int) bool { return len(s.byPartition.parts[partition]) > 0 }

// applyTo returns the snapshot of a partition with its changes applied, and with the elements of
// collections in place of their pieces. Calls may be concurrent.
func (s *changeSet) applyTo(ctx context.Context, from Place, snapshot File, partition int) bulk.Records {
	records := bulk.Prefetch(ctx, func(ctx context.Context) bulk.Records {
		return func(yield func(bulk.Record, error) bool) {
			for r, err := range readRecords(ctx, from, snapshot) {
				if (err != nil || s.selects(r)) && !yield(r, err) {
					return
				}
			}
		}
	})
	if s.has(partition) {
		records = merged(records, func(yield func(change, error) bool) {
			changeLines.decode(s.byPartition.reader(partition))(yield)
		})
	}
	return bulk.Assemble(records)
}

func (s *changeSet) close() { s.byPartition.close() }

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
