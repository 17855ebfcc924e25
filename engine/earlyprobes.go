package engine

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// earlyProbes holds the latest probe for each partition that has no replica on this node. A primary
// often sees a new learner in the map before the learner's node does. If its probe were dropped, the
// copy would begin only with the next heartbeat. To the protocol, a held probe is a delayed message.
type earlyProbes struct {
	mu     sync.Mutex
	probes map[uint32]partition.Message
}

// hold keeps a message if it is a probe: it has no entries, and expects none on the receiver's disk.
func (p *earlyProbes) hold(e replication.Envelope) {
	if e.Message.Kind != partition.Append || len(e.Message.Entries) > 0 || e.Message.Durable > 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.probes == nil {
		p.probes = map[uint32]partition.Message{}
	}
	p.probes[e.Partition] = e.Message
}

// deliver passes the held probe of its partition to a replica, if there is one.
func (p *earlyProbes) deliver(r *Replica) {
	p.mu.Lock()
	probe, held := p.probes[r.id]
	delete(p.probes, r.id)
	p.mu.Unlock()
	if held {
		r.do(func(sm *partition.Replica) { sm.Step(probe) })
	}
}
