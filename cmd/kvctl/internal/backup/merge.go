package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// mergeAll writes a new file for each partition that has changes. It needs no cluster.
func (r *run) mergeAll(ctx context.Context) error {
	if len(r.unfinished.Changes) == 0 {
		return nil
	}
	if err := r.save(ctx); err != nil {
		return err
	}
	sorted := byPartition{parts: map[int][]part{}}
	defer sorted.close()
	for i, f := range r.unfinished.Changes {
		err := readLines(ctx, r.to, f, func(c change) error {
			if c.Partition < 0 || c.Partition >= r.manifest.Partitions {
				return fmt.Errorf("it is damaged: there is no partition %d", c.Partition)
			}
			if i < r.unfinished.Logs[c.Partition].First {
				return nil
			}
			return sorted.add(c)
		})
		if err != nil {
			return err
		}
	}
	for p, old := range r.manifest.Files {
		if len(sorted.parts[p]) == 0 {
			continue
		}
		f, err := writeLines(ctx, r.to, partitionName(p), r.source.Now(), merged(lines[bulk.JSON](ctx, r.to, old), sorted.of(p)))
		if err != nil {
			return err
		}
		f.Taken = r.unfinished.Changes[len(r.unfinished.Changes)-1].Taken
		r.unfinished.Logs[p].First = len(r.unfinished.Changes)
		if err := r.replace(ctx, p, f); err != nil {
			return err
		}
	}
	return nil
}

// merged returns the records without a change, and then the last value of each changed key.
// It reads the changes twice, so that their values need not fit into memory.
func merged(records iter.Seq2[bulk.JSON, error], changes iter.Seq2[change, error]) iter.Seq2[bulk.JSON, error] {
	digest := func(j bulk.JSON) [sha256.Size]byte { return sha256.Sum256([]byte(identity(j.Record()))) } // keys may be long
	return func(yield func(bulk.JSON, error) bool) {
		remaining := map[[sha256.Size]byte]int{}
		for c, err := range changes {
			if err != nil {
				yield(bulk.JSON{}, err)
				return
			}
			remaining[digest(c.JSON)]++
		}
		for j, err := range records {
			if (err != nil || remaining[digest(j)] == 0) && !yield(j, err) {
				return
			}
		}
		for c, err := range changes {
			id := digest(c.JSON)
			if remaining[id]--; (err != nil || remaining[id] == 0 && !c.Deleted) && !yield(c.JSON, err) {
				return
			}
		}
	}
}

// byPartition holds changes so that those of one partition can be read in their order. The first
// ones are in a temporary file, and the last flushBytes in memory.
type byPartition struct {
	file     *os.File
	fileSize int64
	tail     []byte
	parts    map[int][]part
}

// part is a sequence of encoded changes, either in the file or in the tail.
type part struct{ from, to int64 }

func (b *byPartition) add(c change) error {
	line, err := json.Marshal(c)
	if err != nil {
		return err
	}
	from, parts := b.fileSize+int64(len(b.tail)), b.parts[c.Partition]
	if len(parts) == 0 || parts[len(parts)-1].to != from || len(b.tail) == 0 {
		parts = append(parts, part{from: from})
	}
	parts[len(parts)-1].to = from + int64(len(line))
	b.parts[c.Partition] = parts
	if b.tail = append(b.tail, line...); len(b.tail) < flushBytes {
		return nil
	}
	if err := b.spill(); err != nil {
		return fmt.Errorf("cannot keep a temporary copy of the changes: %w: set TMPDIR to a directory with enough room, and repeat the command", err)
	}
	return nil
}

// spill moves the tail to the file.
func (b *byPartition) spill() (err error) {
	if b.file == nil {
		if b.file, err = os.CreateTemp("", "kvctl-backup-"); err != nil {
			return err
		}
		_ = os.Remove(b.file.Name()) // so that even a killed process leaves no data behind
	}
	n, err := b.file.Write(b.tail)
	b.fileSize, b.tail = b.fileSize+int64(n), b.tail[:0]
	return err
}

// of returns the changes of a partition.
func (b *byPartition) of(partition int) iter.Seq2[change, error] {
	return func(yield func(change, error) bool) {
		var readers []io.Reader
		for _, p := range b.parts[partition] {
			if p.from < b.fileSize {
				readers = append(readers, io.NewSectionReader(b.file, p.from, p.to-p.from))
			} else {
				readers = append(readers, bytes.NewReader(b.tail[p.from-b.fileSize:p.to-b.fileSize]))
			}
		}
		decoded[change](io.MultiReader(readers...))(yield)
	}
}

func (b *byPartition) close() {
	if b.file != nil {
		_ = b.file.Close()
		_ = os.Remove(b.file.Name()) // for Windows, which cannot remove an open file
	}
}
