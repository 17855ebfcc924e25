package protocol0

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// convertData writes a new store with the partitions of the old one, and verifies it. It omits
// garbage and unfinished copies.
func (c Conversion) convertData(ctx context.Context) (err error) {
	if err := c.checkSpace(); err != nil {
		return err
	}
	old, err := openStore(c.live(dataDir), c.staged("view"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, old.db.Close()) }()
	partitions, err := old.partitions(c.StoreID)
	if err != nil {
		return err
	}
	ids, shown := slices.Sorted(maps.Keys(partitions)), progress{log: c.Logger}
	for _, p := range partitions {
		shown.total += p.checkpoint.Sum.Count
	}
	err = c.withNewStore(ids, func(s *storage.Store, id uint32) error {
		p := partitions[id]
		if p.hasCheckpoint {
			damage, err := s.Import(id, p.checkpoint, shown.follow(ctx, old.items(id, p.checkpoint.Generation)))
			if err != nil {
				return err
			}
			p.damage = cmp.Or(damage, p.damage)
		}
		if p.damage == nil {
			return nil
		}
		c.Logger.Error("the old data of a partition are damaged; the node will copy it from a replica", "partition", id, "error", p.damage)
		return errors.Join(s.ImportDamage(id, p.damage), c.FS.MkdirAll(c.staged(damagedDir)))
	})
	if err != nil {
		return err
	}
	c.Logger.Info("verifying the converted keys", "keys", shown.done, "partitions", len(ids))
	intact := slices.DeleteFunc(ids, func(id uint32) bool { return partitions[id].damage != nil })
	return c.withNewStore(intact, func(s *storage.Store, id uint32) error { return verify(ctx, s, id) })
}

// withNewStore opens the new store, calls f for each partition, and closes the store.
func (c Conversion) withNewStore(ids []uint32, f func(*storage.Store, uint32) error) (err error) {
	defer func() {
		if errors.Is(err, storage.ErrNoSpace) {
			err = errNoSpace // the store's advice is for a running node
		}
	}()
	s, err := storage.Open(storage.Options{Dir: c.staged(dataDir), StoreID: c.StoreID, ReserveBytes: reserveBytes, Free: c.FS.Free, ScrubBytesPerSecond: -1, Logger: c.Logger})
	if err != nil {
		return err
	}
	for _, id := range ids {
		if err := f(s, id); err != nil {
			return errors.Join(fmt.Errorf("partition %d: %w", id, err), s.Close())
		}
	}
	return s.Close()
}

// verify reads a snapshot, which compares every value with its checksum and all with the sum.
func verify(ctx context.Context, s *storage.Store, id uint32) error {
	snapshot, err := s.Snapshot(id)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	for chunk := []byte(nil); err == nil; err = cmp.Or(err, ctx.Err()) {
		chunk, err = snapshot.Next(chunk[:0], 1<<20)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// progress counts the converted keys, and logs the count every progressEvery.
type progress struct {
	log         *slog.Logger
	done, total uint64
	logged      time.Time
}

const progressEvery = 2 * time.Second

// follow passes the items on, until the context ends.
func (p *progress) follow(ctx context.Context, items iter.Seq2[storage.Imported, error]) iter.Seq2[storage.Imported, error] {
	return func(yield func(storage.Imported, error) bool) {
		for item, err := range items {
			if time.Since(p.logged) >= progressEvery {
				p.log.Info("converting keys", "done", p.done, "total", p.total)
				p.logged = time.Now()
			}
			if p.done++; !yield(item, cmp.Or(err, ctx.Err())) {
				return
			}
		}
	}
}
