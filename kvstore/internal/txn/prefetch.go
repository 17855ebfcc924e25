package txn

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file implements [command.Prefetcher] with steps of the kind [Prefetch].

var _ command.Prefetcher = (*remotePages)(nil)

func (r *remotePages) Has(head *command.State, id collection.PageID) bool {
	_, found := r.inMemory(remotePage{head: head, id: id})
	return found
}

// Prefetch sends one step to each partition, all at once. They share the budget by the number of their hints.
func (r *remotePages) Prefetch(wanted []command.WantedPages, budget int) (added int, err error) {
	byPartition := map[uint32][]command.WantedPages{}
	for _, w := range wanted {
		byPartition[w.Partition] = append(byPartition[w.Partition], w)
	}
	var steps []*Step
	for _, partitionID := range slices.Sorted(maps.Keys(byPartition)) {
		batch := new(command.PageBatch)
		for _, w := range byPartition[partitionID] {
			batch.Fetches = append(batch.Fetches, command.PageFetch{Head: w.Head.Key, Version: w.Head.Version, ID: w.ID, Hint: []byte(w.Hint)})
			batch.Budget += budget / len(wanted)
		}
		steps = append(steps, prefetchStep(partitionID, batch, r.large))
	}
	r.cluster.Do(steps...)

	for _, s := range steps {
		if s.Err != nil {
			return added, r.failed(s)
		}
		for i, fetch := range s.batch.Fetches {
			if fetch.Changed {
				return added, r.errChanged
			}
			added += r.keep(byPartition[s.Partition][i].Head, fetch.Pages)
		}
	}
	return added, nil
}

// keep adds pages to the prefetched ones, and returns the memory of those that are new.
func (r *remotePages) keep(head *command.State, pages []collection.Page) (added int) {
	if r.prefetched == nil {
		r.prefetched = map[remotePage][]byte{}
	}
	for _, page := range pages {
		key := remotePage{head: head, id: page.ID}
		if _, found := r.prefetched[key]; !found {
			r.prefetched[key] = bytes.Clone(page.Data) // or it would keep the whole response in memory
			added += cachedPage{data: page.Data}.size()
		}
	}
	return added
}

func prefetchStep(partitionID uint32, batch *command.PageBatch, large bool) *Step {
	return &Step{Kind: Prefetch, Partition: partitionID, Plan: batch.Plan(), Large: large, batch: batch}
}

func (s *Step) appendPrefetchRequest(b []byte) []byte {
	b = append(b, byte(Prefetch), flag(s.Large))
	b = binary.AppendUvarint(b, uint64(s.Partition))
	b = binary.AppendUvarint(b, uint64(s.batch.Budget))
	b = binary.AppendUvarint(b, uint64(len(s.batch.Fetches)))
	for i := range s.batch.Fetches {
		b = appendPageFetch(b, &s.batch.Fetches[i])
	}
	return b
}

// parsePrefetchRequest decodes a step of the kind [Prefetch]. The caller has read its first byte, the kind.
func parsePrefetchRequest(d *message.Decoder) (*Step, error) {
	large := d.Byte() != 0
	partitionID := uint32(d.Unsigned())
	batch := &command.PageBatch{Budget: int(min(d.Unsigned(), uint64(limits.Large.Loaded)))}
	for range d.Count() {
		fetch, valid := readPageFetch(d)
		if !valid {
			return nil, errInvalidStep
		}
		batch.Fetches = append(batch.Fetches, fetch)
	}
	if d.End() != nil {
		return nil, errInvalidStep
	}
	return prefetchStep(partitionID, batch, large), nil
}

func (s *Step) appendPrefetchResponse(b []byte) []byte {
	for i := range s.batch.Fetches {
		b = appendFetchedPages(b, &s.batch.Fetches[i])
	}
	return b
}

func (s *Step) readPrefetchResponse(d *message.Decoder) {
	for i := range s.batch.Fetches {
		readFetchedPages(d, &s.batch.Fetches[i])
	}
}
