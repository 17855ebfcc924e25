package engine

import (
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Outbox records, while one goroutine works on replicas, which queues have new
// output: that of the log, and those of the peers. The work is one frame of
// messages, the commands that a client sent together, or the writes that one
// fsync made durable. [Node.Flush] then sends all output together: as one group to
// the log and as one frame to each peer.
//
// New entries are sent to the peers when the log begins to write them, so that
// all disks work at the same time. With many clients, both happen in batches, see
// [flushSchedule]. The goroutine that flushes the Outbox sends the frames itself, as far
// as that does not block.
type Outbox struct {
	// wrote is set when there is something for the log, and said when there is
	// something to send that does not wait for the log.
	wrote, said bool
	// received is set when there is an early acknowledgement to send. No entries go with it.
	received bool
	// clients is how many clients have appended entries. committed is set when
	// entries of clients were committed.
	clients   int
	committed bool
	// noticed is set when there are notices of commits.
	noticed bool
	// released is the first of the barriers that are to be removed, or nil.
	released *barrier
}

// Join adds another Outbox to o and empties the other one.
func (o *Outbox) Join(other *Outbox) {
	o.wrote = o.wrote || other.wrote
	o.said = o.said || other.said
	o.received = o.received || other.received
	o.clients += other.clients
	o.committed = o.committed || other.committed
	o.noticed = o.noticed || other.noticed
	for other.released != nil {
		o.release(other.takeReleased())
	}
	*other = Outbox{}
}

// JoinSame is like Join, if both count as the work of one client, such as a pipeline.
func (o *Outbox) JoinSame(other *Outbox) {
	clients := max(o.clients, other.clients)
	o.Join(other)
	o.clients = clients
}

// gather records what kind of output a replica has queued.
func (o *Outbox) gather(out *partition.Output, role partition.Role) {
	if len(out.Writes) > 0 {
		o.wrote = true
	} else if len(out.Ready) > 0 {
		o.said = true
	}
	if len(out.Messages) > 0 {
		o.said = true
	}
	if len(out.Notices) > 0 {
		o.noticed = true
	}
	if role == partition.Serving && len(out.Committed) > 0 {
		o.committed = true
	}
}

// Flush sends everything that was queued in the Outbox, which can then be used
// again. The caller must not hold the lock of a replica, because the senders
// take it.
func (n *Node) Flush(o *Outbox) {
	for o.released != nil {
		o.takeReleased().remove(o)
	}
	if o.noticed {
		n.notices.Reset(noticeDelay)
	}
	if o.committed {
		n.commitLog.batches.Committed(time.Now())
	}
	if o.wrote {
		n.commitLog.begin(o.clients)
	}
	if o.said || o.received {
		// This does not begin a batch, because the log is not woken to write it.
		n.peers.flush(o.said && !n.commitLog.batches.Early(time.Now()))
	}
	*o = Outbox{}
}
