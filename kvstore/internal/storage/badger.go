package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/guard"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// inlineLimit is the largest ValueThreshold that Badger allows. Badger would write
// values of this size or more to its value log, which this package never uses. The
// limit must not exceed 15 % of the memtable.
const inlineLimit = 1 << 20

// maxMemtables is the maximum number of memtables: one in use, and others that are
// being written to tables.
const maxMemtables = 3

// numLevelZeroTables is the number of tables in level zero at which Badger compacts
// them. Such a compaction also rewrites most of the next level, and takes the
// processor from requests meanwhile. With 8 instead of 4 tables, it is half as frequent.
// A read has to look at more tables, but their Bloom filters make that cheap.
const numLevelZeroTables = 8

// numCompactors is the fewest that Badger allows.
const numCompactors = 2

// baseLevelBytes is large enough that a small store is compacted only once. Compared
// with 16 MiB, that saves about a tenth of the CPU time of writes.
const baseLevelBytes = 128 << 20

// badgerOptions sets every option, so that a new version of Badger cannot change a
// default unnoticed.
func badgerOptions(o Options) badger.Options {
	return badger.Options{
		Dir:      o.Dir,
		ValueDir: o.Dir,

		// SyncWrites costs one msync per transaction. DB.Sync would miss a memtable
		// that was just rotated.
		SyncWrites:        true,
		NumVersionsToKeep: 1,
		ReadOnly:          false,
		Logger:            nil, // Open sets the guard
		InMemory:          false,
		// Badger's metrics are global variables of the process.
		MetricsEnabled: false,
		NumGoroutines:  1,

		// Badger reads the blocks and indexes of uncompressed tables directly from
		// the mapped file. Caches would hold a second copy.
		Compression:          options.None,
		ZSTDCompressionLevel: 1,
		BlockCacheSize:       0,
		IndexCacheSize:       0,

		MemTableSize: o.MemTableBytes,
		NumMemtables: maxMemtables - 1,
		// Badger builds several tables at once, each in a buffer of twice its
		// size. So the tables are small. They double with each level, because each has
		// an open file.
		BaseTableSize:           2 << 20,
		BaseLevelSize:           baseLevelBytes,
		LevelSizeMultiplier:     10,
		TableSizeMultiplier:     2,
		MaxLevels:               7,
		NumLevelZeroTables:      numLevelZeroTables,
		NumLevelZeroTablesStall: 20,
		NumCompactors:           numCompactors,
		CompactL0OnClose:        false,
		LmaxCompaction:          false,
		BlockSize:               4 << 10,
		BloomFalsePositive:      0.01,

		ValueThreshold:      inlineLimit,
		VLogPercentile:      0,
		ValueLogFileSize:    16 << 20,
		ValueLogMaxEntries:  1_000_000,
		VerifyValueChecksum: true,

		// With verification, keys in a block with a wrong checksum read as absent
		// or as older versions, and a compaction drops the rest of the table after
		// such a block. Without it, the values remain readable, and each value has
		// a checksum of its own.
		ChecksumVerificationMode: options.NoVerification,

		// The writers of a key take turns, so there are no conflicts to detect.
		DetectConflicts:               false,
		BypassLockGuard:               false,
		NamespaceOffset:               -1,
		EncryptionKey:                 nil,
		EncryptionKeyRotationDuration: 0,
		ExternalMagicVersion:          0,
	}
}

// newFilesBytes is an upper bound of what Badger writes when it opens an empty
// directory.
const newFilesBytes = 1 << 20

// prepareDir creates the directory and checks that Badger can open it. It returns
// [ErrNoSpace] if Badger could fill the disk while it opens, which would kill the
// process.
//
// On opening, Badger writes the memtables of the last process to tables, and may
// compact those with others. That takes at most as much space as all of these
// files, and the reserve is meant for it.
func prepareDir(o Options) error {
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return fmt.Errorf("storage: create %s: %w", o.Dir, err)
	}
	files, err := os.ReadDir(o.Dir)
	if err != nil {
		return fmt.Errorf("storage: list %s: %w", o.Dir, err)
	}
	if err := checkDiscardFile(o.Dir); err != nil {
		return err
	}
	need := int64(newFilesBytes)
	for _, f := range files {
		info, err := f.Info()
		if err != nil {
			return fmt.Errorf("storage: list %s: %w", o.Dir, err)
		}
		kind := filepath.Ext(f.Name())
		// Badger leaves an empty file if it is killed while it creates or deletes one,
		// and then cannot open the directory.
		if info.Size() == 0 && (kind == ".mem" || kind == ".vlog" || f.Name() == badger.KeyRegistryFileName) {
			if err := os.Remove(filepath.Join(o.Dir, f.Name())); err != nil {
				return fmt.Errorf("storage: remove an empty file: %w", err)
			}
		}
		switch kind {
		case ".sst":
			need += info.Size()
		case ".mem":
			need += min(info.Size(), o.MemTableBytes) // the file is sparse
		}
	}
	free, err := o.Free(o.Dir)
	if err != nil {
		return fmt.Errorf("storage: free space of %s: %w", o.Dir, err)
	}
	if need = min(need, o.ReserveBytes); need > 0 && free < uint64(need) {
		return fmt.Errorf("%w: to open %s, %d bytes must be free, and %d are: free space on that disk",
			ErrNoSpace, o.Dir, need, free)
	}
	return nil
}

// checkDiscardFile returns an error if Badger's file DISCARD exists and cannot be opened. Badger
// would end the process.
func checkDiscardFile(dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, "DISCARD"), os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("storage: %w: give this user access, or remove the file, which has no data", err)
	}
	return file.Close()
}

// update commits the writes of f. What f reads is not checked, see [guard.Guard.Check].
//
// It also writes the store's identity, so that the tables keep the version of this commit even if f
// only deletes. [guard.Guard.Prepare] recognizes stale memtables by the newest version.
func (s *Store) update(f func(*badger.Txn) error) error {
	withIdentity := func(txn *badger.Txn) error {
		if err := f(txn); err != nil {
			return err
		}
		return txn.Set(layout.IdentityKey(), append([]byte{layoutVersion}, s.opts.StoreID...))
	}
	return s.guard.Write(func() error { return s.db.Update(withIdentity) })
}

// iterate returns a new transaction and an iterator of it, from which no failed compaction
// hides a key. The caller closes both.
func (s *Store) iterate(o badger.IteratorOptions) (*badger.Txn, *badger.Iterator, error) {
	for {
		era := s.guard.Era()
		txn := s.db.NewTransaction(false)
		it := txn.NewIterator(o)
		err := s.guard.Check(era)
		if err == nil {
			return txn, it, nil
		}
		it.Close()
		txn.Discard()
		if !errors.Is(err, ErrOutdated) {
			return nil, nil, err
		}
	}
}

// Warnings returns the problems of the store that the developer of the program should fix.
func (s *Store) Warnings() []string {
	err := s.guard.Problem()
	if err == nil {
		return nil
	}
	return []string{fmt.Sprintf("compactions are not checked with this version of Badger (%v), so a failed compaction can lose keys on this node: "+
		"build the binary with the version of github.com/dgraph-io/badger/v4 that ClusterKit requires", err)}
}

// checkValuesHaveKeys returns an error if the value log has files and Badger has none. The
// store would take all values for unused, and delete them.
func checkValuesHaveKeys(dir string) error {
	manifest := filepath.Join(dir, badger.ManifestFilename)
	if _, err := os.Stat(manifest); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	values, _ := os.ReadDir(filepath.Join(dir, "values")) // the value log reports what it cannot read
	if len(values) == 0 {
		return nil
	}
	return fmt.Errorf("storage: %s is missing: put Badger's files back, or remove the whole data directory so that the node copies its data from the others", manifest)
}

// guardCompactions lets Badger compact, with the checks of the guard.
func (s *Store) guardCompactions(ctx context.Context) {
	pace := s.compactionPacer(ctx)
	buffers := findTableBuffers(s.db)
	s.guard.Resume(&guard.Owner{
		DB: s.db,
		Pace: func(entries uint64) {
			buffers.release()
			pace(entries)
		},
		Finished: buffers.release,
		Fail:     func(err error) error { return s.fail("restore the keys of a compaction", err) },
		Borrow: func() (*badger.Txn, func()) {
			v := s.acquire()
			if v == nil {
				return nil, nil
			}
			return v.txn, v.release
		},
	})
}

// closeFiles closes Badger and the value log, after the running compaction is checked.
func (s *Store) closeFiles() error {
	s.guard.Pause()
	s.guard.Resume(&guard.Owner{DB: s.db})
	s.recent.Close()
	err := s.db.Close()
	for _, w := range s.stripes {
		err = errors.Join(err, w.writers.close())
	}
	return errors.Join(err, s.values.Close())
}
