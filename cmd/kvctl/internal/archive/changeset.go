package archive

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// changeSet has the changes that roll the snapshots of partitions forward to a cut. It keeps them in a
// temporary file, sorted by partition. Each is a line with its [identityHash] in hex, and then its record
// unless it is a deletion. So a change that a later one replaces is not parsed again.
type changeSet struct {
	byPartition *buffers[int]
	// prefix selects the keys, in all databases.
	prefix string
}

// identityHash stands for an [identity], which may be long. A collision would lose a key, so it has 128
// bits. Its seeds are random and never leave the process, so a client cannot choose keys that collide.
type identityHash [16]byte

var identitySeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func hashIdentity(r bulk.Record) (hash identityHash) {
	id := identity(r)
	binary.LittleEndian.PutUint64(hash[:8], maphash.String(identitySeeds[0], id))
	binary.LittleEndian.PutUint64(hash[8:], maphash.String(identitySeeds[1], id))
	return hash
}

// readChanges verifies and sorts files with changes, which are in the order of the logs. For partition p,
// it skips the files before the index first[p]. The caller closes the set.
func readChanges(ctx context.Context, from Place, files []File, first []int, prefix string) (*changeSet, error) {
	s := &changeSet{byPartition: newBuffers[int](flushBytes), prefix: prefix}
	var line []byte
	var places []Place
	for i, f := range files {
		if i%aheadFiles == 0 {
			places = readAhead(ctx, from, files[i:min(i+aheadFiles, len(files))])
		}
		err := readLines(ctx, places[i%aheadFiles], f, changeLines, func(c bulk.Change) (err error) {
			if c.Partition < 0 || c.Partition >= len(first) {
				return fmt.Errorf("it is corrupted: there is no partition %d", c.Partition)
			}
			if i < first[c.Partition] || !s.selects(c.Record) {
				return ctx.Err()
			}
			id := hashIdentity(c.Record)
			line = hex.AppendEncode(line[:0], id[:])
			if c.Deleted {
				line = append(line, '\n')
			} else if line, err = c.Record.AppendLine(line); err != nil {
				return err
			}
			return cmp.Or(ctx.Err(), s.byPartition.add(c.Partition, line))
		})
		if err != nil {
			s.close()
			return nil, err
		}
	}
	return s, nil
}

// each calls use for the changes of a partition, in the order of its log, until use returns false.
func (s *changeSet) each(partition int, use func(id identityHash, record []byte) bool) (err error) {
	input := bufio.NewReaderSize(s.byPartition.reader(partition), readBufferBytes)
	var line []byte
	for {
		if line, err = readLine(input, line[:0]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		var id identityHash
		if _, err := hex.Decode(id[:], line[:2*len(id)]); err != nil || !use(id, line[2*len(id):len(line)-1]) {
			return err
		}
	}
}

// selects reports whether a record has the prefix. A note without a key is about all keys of its partition.
func (s *changeSet) selects(r bulk.Record) bool {
	return strings.HasPrefix(r.Key, s.prefix) || r.Key == "" && r.Note() != ""
}

// has reports whether a partition has changes.
func (s *changeSet) has(partition int) bool { return s.byPartition.has(partition) }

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
		records = s.merged(records, partition)
	}
	return bulk.Assemble(records)
}

func (s *changeSet) close() { s.byPartition.close() }

// merged returns the records without a change, and then the last value of each changed key.
// It reads the changes twice, so that their values need not fit into memory.
func (s *changeSet) merged(records bulk.Records, partition int) bulk.Records {
	return func(yield func(bulk.Record, error) bool) {
		remaining := map[identityHash]int{}
		err := s.each(partition, func(id identityHash, _ []byte) bool {
			remaining[id]++
			return true
		})
		if err != nil {
			yield(bulk.Record{}, err)
			return
		}
		for r, err := range records {
			if (err != nil || remaining[hashIdentity(r)] == 0) && !yield(r, err) {
				return
			}
		}
		err = s.each(partition, func(id identityHash, record []byte) bool {
			if remaining[id]--; remaining[id] > 0 || len(record) == 0 {
				return true
			}
			r, err := bulk.ParseLine(record)
			return yield(r, err) && err == nil
		})
		if err != nil {
			yield(bulk.Record{}, err)
		}
	}
}
