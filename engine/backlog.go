package engine

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// A learner's backlog is the entries that the log already holds when it begins to catch up. The primary
// sends them at the throttled rate, like a snapshot. Newer entries are not throttled. Otherwise a learner
// would never catch up if clients write faster than the throttle allows.
//
// A node catches up from many primaries at once, so only it can enforce its own limits. It does so with
// credits, as in the flow control of HTTP/2:
//
//   - After each message, the primary reports the bytes that it has sent so far (Commit), and those
//     that are left (Durable), in a message of kind [partition.Backlog].
//   - The learner responds with a [partition.Credit]: the total that the primary may send (Commit).
//
// Both carry totals, and each heartbeat repeats them, so a lost message costs only time.

// backlog is the primary's view of a learner's backlog. The lock of the replica guards it.
type backlog struct {
	// end is the LSN of the last entry, or 0 when that has been sent.
	end uint64
	// sent counts the bytes of the entries that were sent, and credit is the learner's limit for it.
	sent, credit uint64
	// entriesLeft and bytesLeft are what was unsent after the last message.
	entriesLeft, bytesLeft uint64
	// isQuiet is set after a report that no entry is left. Even an empty backlog needs one, because the
	// learner may still hold a slot for the backlog of an earlier primary.
	isQuiet bool
}

// restart extends the backlog for a new connection. The learner may have restarted, so its credit ends.
func (b *backlog) restart(end uint64) {
	b.end = end
	b.credit = 0
}

// catchesUp reports whether the member is a learner with a backlog.
func (r *Replica) catchesUp(to partition.Member) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.sm.View().InSync, to) {
		delete(r.backlogs, to)
		return false
	}
	if r.backlogs == nil {
		r.backlogs = map[partition.Member]*backlog{}
	}
	if r.backlogs[to] == nil {
		r.backlogs[to] = &backlog{end: r.sm.Last().LSN}
	}
	return r.backlogs[to].end > 0
}

// nextAtRate works like next, but returns no entries while the rate of this node or the learner's credit
// is used up. Neither applies while writes wait for the learner.
func (r *Replica) nextAtRate(to partition.Member) (partition.Message, bool) {
	n := r.node
	isUrgent := r.lacksCopies()
	needsCredit := !isUrgent && n.Protocol() >= protocol.BacklogCredits
	chunkBytes := min(n.config.MaxBatchBytes, n.copies.ChunkBytes())
	batchBytes := chunkBytes
	if needsCredit {
		batchBytes = min(batchBytes, r.creditLeft(to))
	}
	if wait := n.copies.Debt(to.Node); wait > 0 && batchBytes > 0 && !isUrgent {
		batchBytes = 0
		time.AfterFunc(wait, func() { r.resumeBacklog(to) })
	}

	r.limitEntries(to, batchBytes == 0, batchBytes)
	m, _, ok := r.next(to, true, cmp.Or(batchBytes, chunkBytes)) // a learner that has joined is never held
	r.limitEntries(to, batchBytes == 0, 0)
	if !ok {
		return m, false
	}
	size := 0
	for i := range m.Entries {
		size += len(m.Entries[i].Data)
	}
	if size > 0 {
		n.copies.Sent(to.Node, size)
	}
	if report, isDue := r.advanceBacklog(m, size); isDue && n.Protocol() >= protocol.BacklogCredits {
		n.peers.send(r.id, report)
		n.peers.flush(false)
	}
	return m, true
}

func (r *Replica) limitEntries(to partition.Member, hold bool, batchBytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sm.Hold(to, hold)
	r.sm.LimitBatch(to, batchBytes)
}

func (r *Replica) resumeBacklog(to partition.Member) {
	r.node.peers.ready(r.id, to)
	r.node.peers.flush(true)
}

// creditLeft returns how many more bytes the learner accepts now.
func (r *Replica) creditLeft(to partition.Member) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.backlogs[to]
	if b == nil {
		return math.MaxInt
	}
	if unsent, _ := r.sm.Unsent(to, b.end); unsent == 0 {
		return math.MaxInt
	}
	return int(min(b.credit-min(b.sent, b.credit), math.MaxInt32))
}

// advanceBacklog records a message with size bytes of entries, and returns the report that follows it.
func (r *Replica) advanceBacklog(m partition.Message, size int) (report partition.Message, isDue bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.backlogs[m.To]
	if b == nil {
		return report, false
	}
	b.sent += uint64(size)
	entries, accepts := r.sm.Unsent(m.To, b.end)
	if entries+uint64(len(m.Entries)) == b.entriesLeft {
		b.bytesLeft -= min(uint64(size), b.bytesLeft)
	} else { // the primary has learned where the learner's log ends
		b.bytesLeft = r.node.commitLog.log.DataBytes(r.id, b.end-entries+1, b.end)
	}
	b.entriesLeft = entries
	left := max(b.bytesLeft, 1) // an entry may be empty
	if !accepts {
		left = 0 // the backlog is complete, or the learner may need the slot for a snapshot of this partition
	}
	if len(m.Entries) > 0 && m.Entries[len(m.Entries)-1].LSN >= b.end {
		b.end = 0
	}
	isDue = left > 0 || !b.isQuiet
	b.isQuiet = left == 0
	return partition.Message{Kind: partition.Backlog, From: m.From, To: m.To, Epoch: m.Epoch, Commit: b.sent, Durable: left}, isDue
}

// controlFlow handles a report on the learner, or a credit on the primary.
func (n *Node) controlFlow(e replication.Envelope) {
	r, m := n.Replica(e.Partition), e.Message
	if r == nil {
		return
	}
	if m.Kind == partition.Credit {
		r.takeCredit(m)
		return
	}
	grant := func(total uint64) {
		n.peers.send(r.id, partition.Message{Kind: partition.Credit, From: m.To, To: m.From, Epoch: m.Epoch, Commit: total})
		n.peers.flush(false)
	}
	n.copies.ReceiveBacklog(r.id, copies.BacklogReport{Epoch: m.Epoch, Sent: m.Commit, Left: m.Durable, Grant: grant})
}

func (r *Replica) takeCredit(m partition.Message) {
	r.mu.Lock()
	_, epoch := r.sm.Role()
	b := r.backlogs[m.From]
	isNew := b != nil && m.Epoch == epoch && m.Commit > max(b.credit, b.sent)
	if isNew {
		b.credit = m.Commit
	}
	r.mu.Unlock()
	if isNew {
		r.resumeBacklog(m.From)
	}
}

// lacksCopies reports whether the partition accepts no writes until a learner
// is in sync.
func (r *Replica) lacksCopies() bool {
	m := r.node.cluster.Map()
	return copies.Complete(m, &m.Partitions[r.id]) < m.Config.MinInSync
}
