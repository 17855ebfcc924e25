package engine

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// Received reports whether the entry at lsn, which this primary has appended in an epoch, survives a
// crash of this node. That is so long before its commit, when the other in-sync replicas have it in
// memory. If not, the caller calls [Node.SendEntries], and asks again after notify was called.
func (r *Replica) Received(epoch, lsn uint64, notify func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, _, err := r.Last(epoch); err != nil {
		return false // the entry's WaitFor has ended, or will
	}
	if r.sm.Received() >= lsn {
		return true
	}
	r.sm.WantEarlyAcks(lsn)
	r.earlyAcks = append(r.earlyAcks, writeWaiter{lsn: lsn, notify: notify})
	return false
}

// SendEntries sends new entries to the peers before the log writes them. The caller must not hold
// the lock of a replica.
func (n *Node) SendEntries() { n.peers.flush(true) }

// answerEarlyAcks notifies the callers of Received whose entries have arrived, or all of them if
// the role has ended. The caller holds the lock.
func (r *Replica) answerEarlyAcks() {
	role, _ := r.sm.Role()
	through := r.sm.Received()
	r.earlyAcks = slices.DeleteFunc(r.earlyAcks, func(w writeWaiter) bool {
		done := w.lsn <= through || role != partition.Serving
		if done {
			w.notify()
		}
		return done
	})
}
