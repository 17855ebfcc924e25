package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage/shrink"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/valuelog"
)

// moveBytes and moveCount limit how many large values are moved at once, in one
// transaction. Other writes wait meanwhile.
const (
	moveBytes = 512 << 10
	moveCount = 1000
)

// moveRetry is the delay before a file is tried again, for example after the disk was
// full.
const moveRetry = 10 * time.Second

// moveRest is how long the goroutine rests after it has moved some values, as a multiple
// of the time that this took. So it takes little processor time from requests.
const moveRest = 2

// valueError returns the error to report if the value log could not be written.
func (s *Store) valueError(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return s.fail("write a large value", err)
}

// unuse records that no current data contain these values any more. Open snapshots
// may still show them.
func (s *Store) unuse(values []valuelog.Location) {
	if len(values) == 0 {
		return
	}
	for _, at := range values {
		s.values.Unuse(at)
	}
	signal(s.unused)
}

// collectValues is the goroutine that frees the space of large values that are not
// used any more. It removes files without used values. If that is not enough, it first
// moves the remaining values of a file to another one.
//
// Which values are used is only known in memory, after the census.
func (s *Store) collectValues(ctx context.Context) {
	<-s.counted
	since := map[uint32]uint64{} // the unused files, with the value of opened at that time
	for {
		pressure := s.pressure()
		err := s.endWastefulFile(pressure)
		if err == nil {
			err = s.removeUnused(since)
		}
		if file, ok := s.values.Sparse(pressure); ok && err == nil && (pressure != valuelog.Tight || s.canAfford(file)) {
			if err = s.moveValues(ctx, file); err == nil {
				continue
			}
		}
		switch {
		case errors.Is(err, ErrFailed):
			return
		case err != nil && ctx.Err() == nil:
			s.opts.Logger.Warn("cannot free the space of large values; retrying later", "error", err)
		}
		unused, retry := s.unused, time.After(shrink.Interval)
		if err != nil {
			unused, retry = nil, time.After(moveRetry)
		}
		select {
		case <-ctx.Done():
			return
		case <-unused:
		case <-retry:
		}
	}
}

// canAfford reports whether a nearly full disk has room to move the values of a file. A move
// frees nothing while a snapshot keeps the file, so it waits until earlier files are gone.
func (s *Store) canAfford(file uint32) bool {
	free, _ := s.Free()
	return s.values.UnusedBytes() == 0 && int64(free)-s.values.UsedBytes(file) > s.opts.ReserveBytes
}

// endWastefulFile lets the next large value start a new file if that frees enough space.
func (s *Store) endWastefulFile(pressure valuelog.Pressure) error {
	if !s.values.Wasteful(pressure) {
		return nil
	}
	s.writeLock <- struct{}{}
	defer func() { <-s.writeLock }()
	if err := s.writer.Close(); err != nil {
		return s.valueError(err)
	}
	return nil
}

// removeUnused removes the files without used values that no open snapshot shows.
func (s *Store) removeUnused(since map[uint32]uint64) error {
	files := s.values.Unused()
	s.mu.Lock()
	readers, opened := slices.Collect(maps.Values(s.readers)), s.opened
	s.mu.Unlock()
	for _, file := range files {
		if _, known := since[file]; !known {
			since[file] = opened
		}
		if slices.ContainsFunc(readers, func(r reader) bool { return r.shows(file, since[file]) }) {
			continue
		}
		if err := s.values.Remove(file); err != nil {
			return err
		}
		delete(since, file)
	}
	return nil
}

// moveValues moves the used values of a file to another one. Values after a damaged
// record stay.
func (s *Store) moveValues(ctx context.Context, file uint32) error {
	var records []valuelog.Record
	size := 0
	move := func() (took time.Duration, err error) {
		took, err = s.move(records)
		records, size = nil, 0
		return took, err
	}
	err := s.values.Records(file, func(r valuelog.Record) error {
		if records, size = append(records, r), size+int(r.At.Length); size < moveBytes && len(records) < moveCount {
			return nil
		}
		took, err := move()
		if err != nil {
			return err
		}
		return sleep.For(ctx, moveRest*took)
	})
	if err == nil || errors.Is(err, valuelog.ErrCorrupt) {
		if _, err := move(); err != nil {
			return err
		}
		s.values.Kept(file)
	}
	return err
}

// move writes the records that are still used to another file. It returns how long that
// took, without the time in which it waited for other writes.
func (s *Store) move(records []valuelog.Record) (took time.Duration, err error) {
	if err := s.checkSpace(); err != nil {
		return 0, err
	}
	s.writeLock <- struct{}{}
	defer func() { <-s.writeLock }()
	began := time.Now()
	defer func() { took = time.Since(began) }()
	defer recovered(&err, debug.SetPanicOnFault(true))
	p := s.newPacker()
	defer p.discard()
	for i := range records {
		if err := p.move(&records[i]); err != nil {
			return 0, err
		}
	}
	if !p.uncommitted {
		return 0, nil
	}
	return 0, p.commit()
}

func (p *packer) move(r *valuelog.Record) error {
	// The collector may delete the items of other generations at any time.
	g, _ := layout.ParseGeneration(r.Key)
	if c, ok := p.store.Checkpoint(g.Partition); !ok || c.Generation != g.Number {
		return nil
	}
	item, err := p.txn.Get(r.Key)
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	b, err := item.ValueCopy(nil)
	if err != nil {
		return err
	}
	if !layout.Stored(b).Intact() || layout.Stored(b).Location() != r.At {
		return nil
	}
	p.uncommitted = true
	at, err := p.store.writer.Add(r.Key, r.Value)
	if err != nil {
		return p.store.valueError(err)
	}
	p.added, p.replaced = append(p.added, at), append(p.replaced, r.At)
	b = layout.AppendLocation(b[:layout.ValueHeader], at)
	p.store.recent.Put(p.store.recent.Fingerprint(r.Key), describe(&p.hasher, b, r.Key[layout.ItemPrefix:]))
	return p.txn.Set(bytes.Clone(r.Key), b)
}
