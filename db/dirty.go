package db

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// dirtyKeys are the keys on which the replicas of a partition may disagree: those of the batch in
// flight, or of one that has failed. Until the term has opened, that can be any key.
type dirtyKeys struct {
	// repairs counts the finished repairs. It rises before their keys become clean.
	repairs atomic.Uint64
	// watches gets the keys of each repair at the same moment.
	watches repairWatches

	mu   sync.Mutex
	keys map[string]bool
	// known is closed when keys includes what earlier terms have left.
	known chan struct{}
	// cleared is closed and replaced when the keys become clean.
	cleared chan struct{}
	// blocked is the error of the last repair, or nil.
	blocked error
}

func newDirtyKeys() *dirtyKeys {
	return &dirtyKeys{keys: map[string]bool{}, known: make(chan struct{}), cleared: make(chan struct{})}
}

func (d *dirtyKeys) add(key string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.keys[key] = true
}

// clear makes all keys clean.
func (d *dirtyKeys) clear() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.keys)
	d.blocked = nil
	close(d.cleared)
	d.cleared = make(chan struct{})
}

func (d *dirtyKeys) has(key string) bool { return d.whenClean(key) != nil }

// whenClean returns a channel that is closed when the key is clean, or nil if it is clean now.
func (d *dirtyKeys) whenClean(key string) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.keys[key] {
		return nil
	}
	return d.cleared
}

// whenSpanClean is like whenClean, for all keys of a span.
func (d *dirtyKeys) whenSpanClean(span appdata.Span) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key := range d.keys {
		if span.Contains(key) {
			return d.cleared
		}
	}
	return nil
}

func (d *dirtyKeys) isEmpty() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.keys) == 0
}

func (d *dirtyKeys) sorted() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.keys))
}

// block records why the keys stay dirty.
func (d *dirtyKeys) block(reason error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.blocked = reason
}

// explain returns the error of the last repair in place of a timeout, if there is one.
func (d *dirtyKeys) explain(timeout error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return cmp.Or(d.blocked, timeout)
}
