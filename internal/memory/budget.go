package memory

import (
	"fmt"
	"math"
)

// Budget is the memory with which a node of the store plans, in bytes.
//
// The node needs a part of it for its work, whatever its size. Half of the rest goes to the caches.
// The other half is left to the buffers of clients, to Go's garbage and to the page cache.
type Budget int64

const (
	// MinBudget is the smallest budget that can be set.
	MinBudget = 128 << 20

	// workBytes is what a busy node needs beside its caches.
	workBytes = 192 << 20
	// minCaches is the size of the caches in a budget that has next to no rest.
	minCaches = 16 << 20
	// maxCaches leaves a 32-bit process room for its other mappings.
	maxCaches = math.MaxInt / 8
	// overlayPart is the part of the budget for writes that are not stored yet. More than maxOverlay
	// is of no use, because the log that a restart must read limits them too.
	overlayPart = 16
	maxOverlay  = 48 << 20
	// A large request may write up to maxLargeData. It takes about largeCopies times the memory of its
	// data, for its arguments, its pages, and its log entries.
	maxLargeData = 64 << 20
	largeCopies  = 4
	// quotaPart is the part of the budget for [Budget.Quota]. It is small because a response takes several times
	// its size while it is encoded.
	quotaPart = 16
	// readAheadPart is the part of the budget for one reader of a whole partition, up to maxReadAhead.
	readAheadPart = 32
	maxReadAhead  = 64 << 20
	// garbagePart is the part of the rest that Go's garbage may take, up to maxGarbage.
	garbagePart = 16
	maxGarbage  = 96 << 20
	// An applier needs applierBudget of the budget. With more than maxAppliers, they would only wait for Badger.
	applierBudget = 128 << 20
	maxAppliers   = 8
	// sharedPart is the part of the memory that a node takes if other programs may need the rest.
	sharedPart = 4
)

// Check returns an error if the budget is too small, or more than the limit. A limit of 0 is unknown.
func (b Budget) Check(limit int64) error {
	if b < MinBudget {
		return fmt.Errorf("%d bytes are too few: use %dMiB or more, or leave it out for the default", b, MinBudget>>20)
	}
	if limit > 0 && int64(b) > limit {
		return fmt.Errorf("%d MiB are more than the %d MiB of this container or machine: lower it, or leave it out for the default", b>>20, limit>>20)
	}
	return nil
}

// Caches returns the size of both caches together. They are outside Go's heap.
func (b Budget) Caches() int { return int(min(max((b-workBytes)/2, minCaches), maxCaches)) }

// ReadCache returns the size of the cache of values.
func (b Budget) ReadCache() int { return b.Caches() - b.WriteCache() }

// WriteCache returns the size of the cache that tells a write which item it replaces. With three
// copies and values of 256 bytes, both caches fill at about the same size of the cluster's data.
func (b Budget) WriteCache() int { return b.Caches() / 3 }

// Overlay returns the size of the committed writes that wait in Go's heap to be stored. Twice as much
// piles up while the storage is behind, which a small node could not afford with maxOverlay.
func (b Budget) Overlay() int64 { return min(int64(b)/overlayPart, maxOverlay) }

// Appliers returns how many goroutines may store writes at the same time. Storing is less than half of the
// work for a write, so they need no more than half of the processors.
func (b Budget) Appliers(processors int) int {
	return max(1, min(processors/2, int(b/applierBudget), maxAppliers))
}

// ReadAhead returns the memory in which a copy, a backup or a verification gathers scattered values.
func (b Budget) ReadAhead() int { return int(min(max(b, MinBudget)/readAheadPart, maxReadAhead)) }

// Quota returns the size of the node's quota for the reads of small requests.
func (b Budget) Quota() int { return int(min(max(b, MinBudget)/quotaPart, maxCaches)) }

// Large is what a node can afford for large requests, which are those that exceed the small limits of
// the store.
type Large struct {
	// DataBytes is how much data one of them may write.
	DataBytes int
	// AtOnce is how many of them may run at the same time.
	AtOnce int
}

// Large returns what the budget leaves for large requests. Together they take about as much as the
// caches. No more run at once than half of the processors, or two, so that other requests find one free.
func (b Budget) Large(processors int) Large {
	part := b.Caches()
	data := min(part/largeCopies, maxLargeData)
	atOnce := min(part/(largeCopies*data), max(2, processors/2))
	return Large{DataBytes: data, AtOnce: atOnce}
}

// Garbage returns how much the node can afford to allocate between two garbage collections.
func (b Budget) Garbage() int64 { return min(max(int64(b)-workBytes, 0)/garbagePart, maxGarbage) }

// Heap returns what the caches leave to Go's runtime.
func (b Budget) Heap() int64 { return int64(b) - int64(b.Caches()) }
