package execute

import "bytes"

// maxDirtyKeys is the number of dirty keys above which a [CleanScan] does not begin. Commits wait while it
// lists them.
const maxDirtyKeys = 4096

// ScanReplica is a replica from which a [CleanScan] reads.
type ScanReplica interface {
	ReadReplica
	// IsLeasedPrimary reports whether the replica is the primary, and holds the lease.
	IsLeasedPrimary() bool
	// Requests returns what the requests of the replica share while it is the primary.
	Requests() *Partition
}

// CleanScan lets a reader of many keys use any in-sync replica, without waiting for a commit. The reader
// takes three steps:
//
//  1. [BeginCleanScan] checks that the replica is current, and then lists its dirty keys. For every other
//     key, the replica has committed each write that was acknowledged before.
//  2. The reader opens the committed keys, and calls [CleanScan.Confirm].
//  3. It gives up at a key in Dirty, even an absent one, and at a value that expires by Horizon. It then
//     needs [Partition.Settle] on the primary.
//
// A write that enters the log after step 1 is concurrent with the scan, which may show it or not.
type CleanScan struct {
	// Dirty has the clients' keys with the prefix that the reader must not pass, in any order.
	Dirty [][]byte
	// Clock is the time at the start. Horizon is the latest time that the primary's clock could show then.
	Clock, Horizon uint64

	replica ScanReplica
	// interruptions is [DirtyKeys.interruptions] at the start.
	interruptions uint64
}

// BeginCleanScan begins a scan of the clients' keys with a prefix. The only error is [ErrAskPrimary].
func BeginCleanScan(env ReadEnv, replica ScanReplica, prefix []byte) (CleanScan, error) {
	dirty := replica.DirtyKeys()
	if !dirty.loaded.Load() && loadIntents(env, replica) != nil {
		return CleanScan{}, ErrAskPrimary
	}
	s := CleanScan{replica: replica, interruptions: dirty.interruptions.Load()}
	// A primary may ignore its uncommitted writes, unless a client can have seen a later write of their
	// pipeline. The role is checked last, because its end drops the pending writes.
	hasPlaced := replica.Requests().pending.HasPlaced()
	isPrimary := replica.IsLeasedPrimary()
	if !replica.Current() {
		return CleanScan{}, ErrAskPrimary
	}
	s.Clock = env.Time().Clock
	s.Horizon = s.Clock
	if !isPrimary {
		s.Horizon += env.ClockTolerance()
	}
	var err error
	s.Dirty, err = dirty.withPrefix(prefix, isPrimary && !hasPlaced)
	return s, err
}

// Confirm returns [ErrAskPrimary] unless the keys that the reader has opened are those of a current
// replica. It also fails if a transaction has locked keys since the start, because a large one writes them
// in several entries.
func (s *CleanScan) Confirm() error {
	if !s.replica.Current() || s.replica.DirtyKeys().interruptions.Load() != s.interruptions {
		return ErrAskPrimary
	}
	return nil
}

// withPrefix lists the dirty keys with a prefix. With onlyIntents, it leaves out uncommitted writes.
func (d *DirtyKeys) withPrefix(prefix []byte, onlyIntents bool) (found [][]byte, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.loaded.Load() || len(d.counts) > maxDirtyKeys {
		return nil, ErrAskPrimary
	}
	add := func(keys ...[]byte) {
		for _, key := range keys {
			if bytes.HasPrefix(key, prefix) {
				found = append(found, key)
			}
		}
	}
	for _, locked := range d.intents {
		add(locked.keys...)
	}
	for _, change := range d.intentChanges {
		add(change.keys...)
	}
	if !onlyIntents {
		for _, w := range d.writes {
			add(w.key)
		}
	}
	return found, nil
}
