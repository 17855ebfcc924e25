package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/guard"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// mendWait is how long Open looks for damaged blocks, unless the last process may have crashed in
// a compaction.
const mendWait = 250 * time.Millisecond

// mendBeforeOpen mends the tables before Badger can compact them, and reports whether it has mended
// them all. It changes nothing if the store's own keys may be damaged: the census needs those to
// find lost items, and Open may have to refuse the directory.
func mendBeforeOpen(o Options, compactions *guard.Guard) (complete bool) {
	var damaged []guard.DamagedBlock
	deadline := time.Now().Add(mendWait)
	for _, name := range tableFiles(o.Dir) {
		if time.Now().After(deadline) && !compactions.Unchecked() {
			return false
		}
		blocks, _ := guard.FindDamage(name) // the census reports what cannot be read
		damaged = append(damaged, blocks...)
	}
	if slices.ContainsFunc(damaged, mayLoseOwnKeys) {
		return false
	}
	for _, b := range damaged {
		mendBlock(b, o.Logger)
	}
	return true
}

func mayLoseOwnKeys(b guard.DamagedBlock) bool {
	_, isItem := layout.ParseGeneration(b.Last)
	return !isItem && !b.Lossless
}

// mendAgain is the goroutine that mends the tables whenever they may be damaged.
func (s *Store) mendAgain(ctx context.Context) {
	defer s.guard.ExpectNoCrash()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.doubted:
		}
		if err := s.mendTables(ctx); err != nil {
			return
		}
		s.guard.ExpectNoCrash()
	}
}

// mendTables mends the tables of the open store. A mended block can uncover older values, so its
// partitions are marked as damaged first.
func (s *Store) mendTables(ctx context.Context) error {
	for _, b := range s.damagedBlocks(ctx) {
		cause := fmt.Errorf("%w: a block of %s is damaged", errLostWrites, b.Table)
		for partition, c := range s.Checkpoints() {
			if g := (layout.Generation{Partition: partition, Number: c.Generation}); hasKeysOf(b, g) {
				_ = s.notice(g, cause) // it returns the cause
			}
		}
		if err := s.recordDamage(); err != nil {
			return err
		}
		mendBlock(b, s.opts.Logger)
	}
	return nil
}

// damagedBlocks returns the blocks that need mending in the tables that Badger uses.
func (s *Store) damagedBlocks(ctx context.Context) (all []guard.DamagedBlock) {
	pace := newPacer(noRest)
	if !s.hadDamage.Load() && s.passes.Load() > 0 { // the daily check, which is not urgent
		pace = newPacer(routineRest)
	}
	for _, name := range tableFiles(s.opts.Dir) {
		if pace.yield(ctx) != nil {
			return nil
		}
		blocks, _ := guard.FindDamage(name) // a compaction may be writing or deleting it
		for _, b := range blocks {
			last, used := s.lastKeyOf(name)
			if b.Last == nil {
				b.Last = last
			}
			if used {
				all = append(all, b)
			}
		}
	}
	return all
}

// lastKeyOf returns the greatest key of a table, and whether Badger uses the table.
func (s *Store) lastKeyOf(name string) (key []byte, used bool) {
	id, _ := table.ParseFileID(name)
	for _, t := range s.db.Tables() {
		if t.ID == id {
			return y.ParseKey(t.Right), true
		}
	}
	return nil, false
}

func tableFiles(dir string) (names []string) {
	files, _ := os.ReadDir(dir) // Badger reports a directory that cannot be read
	for _, f := range files {
		if filepath.Ext(f.Name()) == ".sst" {
			names = append(names, filepath.Join(dir, f.Name()))
		}
	}
	return names
}

// hasKeysOf reports whether the block may have had items of g, or its checkpoint.
func hasKeysOf(b guard.DamagedBlock, g layout.Generation) bool {
	hasPrefix := func(prefix []byte) bool {
		encloses := bytes.Compare(b.First, prefix) <= 0 && bytes.Compare(prefix, b.Last) <= 0
		return encloses || bytes.HasPrefix(b.First, prefix)
	}
	return hasPrefix(g.AppendPrefix(nil)) || hasPrefix(layout.CheckpointKey(g.Partition))
}

func mendBlock(b guard.DamagedBlock, log *slog.Logger) {
	switch err := b.Mend(); {
	case errors.Is(err, fs.ErrNotExist): // a compaction has deleted the table
	case err != nil:
		log.Error("cannot rewrite a damaged block; a compaction of its table can end the process. Check the disk", "table", b.Table, "error", err)
	case b.Lossless:
		log.Warn("corrected a corrupt byte by the checksum of its block. Check the disk", "table", b.Table)
	default:
		log.Warn("rewrote a damaged block with the entries that could be read", "table", b.Table)
	}
}
