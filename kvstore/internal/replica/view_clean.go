package replica

import (
	"bytes"
	"fmt"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
)

// errNotClean ends a read through a clean view. The reader then uses [Replica.Settle] on the primary.
var errNotClean = fmt.Errorf("the replica cannot read these keys by itself: %w", engine.ErrNotServing)

// CleanView returns a [View] of any in-sync replica, without waiting for anything: see [execute.CleanScan].
// The prefix is as in [Replica.Settle]. The methods of the view fail where they would need a dirty key or
// a value that may have expired. r may be nil.
func (r *Replica) CleanView(prefix []byte) (View, error) {
	if r == nil || !r.MayBeCurrent() {
		return View{}, errNotClean
	}
	clean, err := execute.BeginCleanScan(&scanEnv{readerEnv{node: r.node}}, r, prefix)
	if err != nil {
		return View{}, errNotClean
	}
	return View{replica: r, clock: clean.Clock, horizon: clean.Horizon, prefix: prefix, clean: &clean}, nil
}

// IsLeasedPrimary implements [execute.ScanReplica].
func (r *Replica) IsLeasedPrimary() bool {
	epoch := r.Serving()
	return epoch != 0 && r.Leased(epoch)
}

// Requests implements [execute.ScanReplica].
func (r *Replica) Requests() *execute.Partition { return r.requests }

// scanEnv is the environment of a reader that has a goroutine of its own, and so may block.
type scanEnv struct{ readerEnv }

func (*scanEnv) Leave() {}

func (*scanEnv) Return() {}

func (v View) hasDirtyKeys() bool { return v.clean != nil && len(v.clean.Dirty) > 0 }

// firstDirtyKey returns the dirty key of a range in one database that an iterator reaches first, or nil.
func (v View) firstDirtyKey(from, below []byte, reverse bool) (first []byte) {
	if !v.hasDirtyKeys() {
		return nil
	}
	for _, name := range v.clean.Dirty {
		key := append([]byte{from[0]}, name...)
		inRange := bytes.Compare(from, key) <= 0 && bytes.Compare(key, below) < 0
		if inRange && (first == nil || compareKeys(key, first, reverse) < 0) {
			first = key
		}
	}
	return first
}
