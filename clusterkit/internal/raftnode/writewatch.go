package raftnode

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// writeWatch detects a disk that does not respond. Raft's main goroutine waits for its
// writes, but the goroutines that send heartbeats continue. Without the watch, a leader
// with such a disk would stay the leader and commit nothing.
type writeWatch struct {
	mu      sync.Mutex
	pending int
	// since is when the last write ended, or when the first pending write started.
	since time.Time
}

// StalledAfter is how long a write may take before this node must stop being the
// leader. A disk that is only slow needs less than that.
const StalledAfter = 700 * time.Millisecond

// track runs the write and tracks it.
func (w *writeWatch) track(write func() error) error {
	w.mu.Lock()
	if w.pending == 0 {
		w.since = time.Now()
	}
	w.pending++
	w.mu.Unlock()

	err := write()

	w.mu.Lock()
	w.pending--
	w.since = time.Now()
	w.mu.Unlock()
	return err
}

// stalled reports whether a write takes too long.
func (w *writeWatch) stalled() bool { return w.waited() > StalledAfter }

// waited returns how long the pending write has taken, or 0 if there is none.
func (w *writeWatch) waited() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending == 0 {
		return 0
	}
	return time.Since(w.since)
}

// WritingFor returns how long the pending write has taken, or 0 if there is none.
func (s *Store) WritingFor() time.Duration { return s.writes.waited() }

// IdleFor returns the time since the last write, or 0 while one is pending.
func (s *Store) IdleFor() time.Duration {
	s.writes.mu.Lock()
	defer s.writes.mu.Unlock()
	if s.writes.pending > 0 {
		return 0
	}
	return time.Since(s.writes.since)
}

// watchedLogs is a log store with tracked writes.
type watchedLogs struct {
	raft.LogStore
	writes *writeWatch
}

func (l watchedLogs) StoreLog(entry *raft.Log) error {
	return l.writes.track(func() error { return l.LogStore.StoreLog(entry) })
}

func (l watchedLogs) StoreLogs(entries []*raft.Log) error {
	return l.writes.track(func() error { return l.LogStore.StoreLogs(entries) })
}

func (l watchedLogs) DeleteRange(first, last uint64) error {
	return l.writes.track(func() error { return l.LogStore.DeleteRange(first, last) })
}

// watchedStable stores Raft's term and vote, with tracked writes.
type watchedStable struct {
	raft.StableStore
	writes *writeWatch
}

func (s watchedStable) Set(key, value []byte) error {
	return s.writes.track(func() error { return s.StableStore.Set(key, value) })
}

func (s watchedStable) SetUint64(key []byte, value uint64) error {
	return s.writes.track(func() error { return s.StableStore.SetUint64(key, value) })
}
