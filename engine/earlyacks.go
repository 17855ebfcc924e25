package engine

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Received reports whether the entry at lsn, which this primary has appended in an epoch, survives a
// crash of this node. That is so long before its commit, when the other in-sync replicas have it in
// memory. If not, the caller calls [Node.SendEntries], and retries after notify was called.
//
// An entry behind a barrier also needs the entry that the barrier waits for. Otherwise a client could see
// the second write of another client's pipeline here, and then miss the first one on a follower.
func (r *Replica) Received(epoch, lsn uint64, notify func()) bool {
	if !r.receivedInPartition(epoch, lsn, notify) {
		return false
	}
	for b := r.barrierBefore(epoch, lsn); b != nil; b = r.barrierBefore(epoch, lsn) {
		if !b.awaited.Replica.Received(b.awaited.Epoch, b.awaited.LSN, notify) {
			return false
		}
		r.mu.Lock()
		b.forget()
		r.mu.Unlock()
	}
	return true
}

func (r *Replica) receivedInPartition(epoch, lsn uint64, notify func()) bool {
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
