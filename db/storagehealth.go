package db

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// This file has the learner's side of package degraded. It detects a storage that fails as a whole, and
// tests it while the node is held back. Otherwise only the writes of clients could show a recovery.

const (
	// A storage fails as a whole if it has failed for failingPartitions within failureWindow. With
	// fewer, the cause may be their data, and only those replicas are evicted.
	failingPartitions = 3
	failureWindow     = 10 * time.Second
	// failureLasts is how long the latest failure counts as current.
	failureLasts = 2 * time.Second

	// heldBackPoll is how often a degraded learner asks its primary whether it is needed.
	heldBackPoll = time.Second
)

// storageHealth has the recent failures of the learners on this node.
type storageHealth struct {
	// testing has one slot, so the learners take turns.
	testing *semaphore.Weighted

	mu sync.Mutex
	// failed has the time of each partition's last failure. latest is the last of all.
	failed map[int]time.Time
	latest time.Time
	cause  string
}

func newStorageHealth() *storageHealth {
	return &storageHealth{testing: semaphore.NewWeighted(1), failed: map[int]time.Time{}}
}

func (s *storageHealth) record(partition int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = time.Now()
	s.failed[partition] = s.latest
	s.cause = appdata.DescribeFailure(err)
}

// findFailingStorage is the detector of [degraded.FailingStorage].
func (db *DB) findFailingStorage() degraded.Finding {
	stillHangs := db.ownReason() == degraded.FailingStorage && db.host.StoreHangs()
	s := db.storageHealth
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.failed, func(_ int, at time.Time) bool { return time.Since(at) > failureWindow })
	fails := len(s.failed) >= failingPartitions && time.Since(s.latest) < failureLasts
	if !fails && !stillHangs {
		return degraded.Finding{}
	}
	return degraded.Finding{Reason: degraded.FailingStorage, Detail: fmt.Sprintf("its storage fails with %q", s.cause)}
}

func (db *DB) ownReason() degraded.Reason { return db.cluster.Degraded.Set()[db.host.ID].Reason }

// isHeldBack reports whether the primary probably keeps this learner from catching up.
func (l *learner) isHeldBack() bool {
	m := l.host.Map()
	if l.cluster.IsStarting() && l.ownReason() != degraded.FailingStorage {
		return false
	}
	return slices.Contains(l.cluster.Degraded.Set().SparedByDB(m, &m.Partitions[l.partition]), l.host.ID)
}

// waitHeldBack waits until the learner should ask its primary again, and tests the storage meanwhile.
func (l *learner) waitHeldBack(ctx context.Context) {
	pause, cancel := context.WithTimeout(ctx, heldBackPoll)
	defer cancel()
	reason := l.ownReason()
	suspectsStorage := reason == degraded.FailingStorage || reason == degraded.SlowAcks
	// A test can bring back a key that a write has just deleted. Only a comparison that begins later finds that.
	if suspectsStorage && !l.hasBegun && l.storageHealth.testing.Acquire(pause, 1) == nil {
		l.testStorage(ctx, l.host.Partition(l.partition))
		_ = sleep.For(pause, degraded.Interval)
		l.storageHealth.testing.Release(1)
	}
	for pause.Err() == nil && l.isHeldBack() {
		_ = sleep.For(pause, wait.MaxRetry)
	}
}

// testStorage stores an item again that the learner already has, which changes nothing.
func (l *learner) testStorage(ctx context.Context, p *topology.Partition) {
	// An eligible replica can be elected as it is, so a failed Store must not put its keys in doubt.
	if slices.ContainsFunc(p.Eligible, func(e topology.EligibleReplica) bool { return e.Node == l.host.ID }) {
		return
	}
	var items []appdata.Item
	_, err := l.cluster.Copied.Read(ctx, p.ID, firstItem, func(item appdata.Item) {
		item.Value = bytes.Clone(item.Value)
		items = append(items, item)
	})
	if err == nil && len(items) > 0 && items[0].Size() <= smallWrite {
		began := time.Now()
		err = l.cluster.Copied.Store(ctx, p.ID, items)
		l.cluster.Degraded.RecordProbe(time.Since(began))
	}
	if err != nil && ctx.Err() == nil {
		l.storageHealth.record(p.Index, err)
	}
}
