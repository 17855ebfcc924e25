package db

import (
	"sync"
	"time"
)

const (
	// maxLinger limits the wait of [DB.awaitStorage].
	maxLinger = 25 * time.Millisecond
	// replicaSlack is how many times longer than this node the storage of a replica may plausibly take.
	replicaSlack = 3
)

// storageSlot is the permission to begin a batch. The zero value holds no other batch back.
type storageSlot struct {
	taken time.Time
	free  func()
}

// awaitStorage waits until the batch of another partition is stored. In a database with a single
// writer, the next batch would wait there anyway, but could no longer grow.
func (db *DB) awaitStorage() storageSlot {
	if db.host.GroupCommit != nil { // the partitions share their commits instead
		return storageSlot{}
	}
	select {
	case db.storing <- struct{}{}:
		return storageSlot{taken: time.Now(), free: sync.OnceFunc(func() { <-db.storing })}
	case <-time.After(maxLinger):
		return storageSlot{}
	}
}

// storedLocally releases the slot soon. A batch that takes longer is waiting for the network, and
// others need not wait with it.
func (s storageSlot) storedLocally() {
	if s.free != nil {
		time.AfterFunc(replicaSlack*time.Since(s.taken), s.free)
	}
}

func (s storageSlot) release() {
	if s.free != nil {
		s.free()
	}
}
