package storage

import (
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

const (
	// A run of values goes to a file of its own partition if it has minOwnRunBytes, and the partition
	// has minOwnPartitionBytes. A shorter run is not worth an fsync, and a smaller partition is not
	// worth a file.
	minOwnRunBytes       = 32 << 10
	minOwnPartitionBytes = 1 << 20
	// Such a file takes 1/ownFileShare of the partition, but at least minOwnFileBytes.
	ownFileShare    = 4
	minOwnFileBytes = 2 << 20
)

// valueWriters chooses the file for new values. It keeps the values of a partition together, so
// that they can be read sequentially, and deleted without a rewrite. Each stripe has its own.
type valueWriters struct {
	log *valuelog.Log
	// shared takes the short runs of all partitions of the stripe.
	shared *valuelog.Writer
	own    map[uint32]*valuelog.Writer
}

func newValueWriters(log *valuelog.Log) *valueWriters {
	return &valueWriters{log: log, shared: log.NewWriter(), own: map[uint32]*valuelog.Writer{}}
}

// forRun returns the writer for runBytes of values in a partition that has partitionBytes.
func (ws *valueWriters) forRun(partition uint32, runBytes, partitionBytes int64) *valuelog.Writer {
	if runBytes < minOwnRunBytes || partitionBytes+runBytes < minOwnPartitionBytes || ws.log.HasTooManyFiles() {
		return ws.shared
	}
	w := ws.own[partition]
	if w == nil {
		w = ws.log.NewWriter()
		ws.own[partition] = w
	}
	w.SetFileBytes(max(partitionBytes/ownFileShare, minOwnFileBytes))
	return w
}

// endFile makes sure that no more values are added to a file.
func (ws *valueWriters) endFile(file uint32) error {
	if ws.shared.AddsTo(file) {
		return ws.shared.Close()
	}
	for partition, w := range ws.own {
		if w.AddsTo(file) {
			return ws.endPartition(partition)
		}
	}
	return nil
}

// endPartition ends the file of a partition, if it has one.
func (ws *valueWriters) endPartition(partition uint32) error {
	w := ws.own[partition]
	if w == nil {
		return nil
	}
	delete(ws.own, partition)
	return w.Close()
}

func (ws *valueWriters) close() error {
	err := ws.shared.Close()
	for partition := range ws.own {
		err = errors.Join(err, ws.endPartition(partition))
	}
	return err
}

// beginRun chooses the writer for the next values of the transaction, which have runBytes together.
func (p *packer) beginRun(g layout.Generation, runBytes int64) error {
	s := p.store
	if p.writer != nil && p.writer != p.stripe.writers.shared {
		// That frees the writer's buffer. A transaction may have runs of many partitions.
		if err := p.writer.WriteOut(); err != nil {
			return s.valueError(err)
		}
	}
	s.mu.Lock()
	partitionBytes := s.tallies[g].bytes()
	s.mu.Unlock()
	p.writer = p.stripe.writers.forRun(g.Partition, runBytes, partitionBytes)
	if !slices.Contains(p.writers, p.writer) {
		p.writers = append(p.writers, p.writer)
	}
	return nil
}

// concurrentSyncs is how many files a transaction syncs at once, so that they share the wait for the disk.
const concurrentSyncs = 8

// syncValues makes the values of the transaction durable.
func (p *packer) syncValues() error {
	var syncs errgroup.Group
	syncs.SetLimit(concurrentSyncs)
	for _, w := range p.writers {
		syncs.Go(func() error {
			if err := w.Flush(); err != nil {
				return p.store.valueError(err)
			}
			return nil
		})
	}
	return syncs.Wait()
}
