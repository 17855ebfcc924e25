package engine

import (
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// peers holds one sender for each disk of another node in the map. Replicas call
// send and ready with their lock held, and a sender takes the same locks when it
// flushes. So these methods must never block.
type peers struct {
	node *Node
	// senders points to a map that is replaced and never changed. The reconcile
	// goroutine replaces it, and Close does at the end.
	senders atomic.Pointer[map[replication.Peer]*replication.Sender]
}

func newPeers(n *Node) *peers {
	p := &peers{node: n}
	p.senders.Store(&map[replication.Peer]*replication.Sender{})
	return p
}

// publish replaces the senders and closes those that are no longer used.
// Messages that these have not sent are lost.
func (p *peers) publish(senders map[replication.Peer]*replication.Sender) {
	for peer, s := range *p.senders.Swap(&senders) {
		if senders[peer] != s {
			s.Close()
		}
	}
}

func peerOf(m partition.Member) replication.Peer {
	return replication.Peer{Node: m.Node, Store: m.Store}
}

// follow creates a sender for each new disk in the map, and closes the senders
// of disks that left it.
func (p *peers) follow(m *clusterkit.Map) {
	before, senders := *p.senders.Load(), map[replication.Peer]*replication.Sender{}
	for _, n := range m.Nodes {
		if n.ID == p.node.self.Node {
			continue
		}
		peer := replication.Peer{Node: n.ID, Store: n.Store}
		if senders[peer] = before[peer]; senders[peer] == nil {
			senders[peer] = replication.NewSender(p.node.client.Dial, m.ClusterUUID, p.node.self, peer, p.address(peer.Node), p.node, p.node.log)
		}
	}
	p.publish(senders)
}

// address returns a function that looks up the current address of a node.
func (p *peers) address(id string) func() string {
	return func() string {
		if m := p.node.cluster.Map(); m != nil {
			if n := m.Node(id); n != nil {
				return n.IP
			}
		}
		return ""
	}
}

func (p *peers) sender(m partition.Member) *replication.Sender { return (*p.senders.Load())[peerOf(m)] }

func (p *peers) send(part uint32, m partition.Message) {
	if s := p.sender(m.To); s != nil {
		s.Send(replication.Envelope{Partition: part, Message: m})
	}
}

func (p *peers) notify(part uint32, m partition.Message) {
	if s := p.sender(m.To); s != nil {
		s.Notify(replication.Envelope{Partition: part, Message: m})
	}
}

// flushNotices is like flush for the messages of notify.
func (p *peers) flushNotices() {
	for _, s := range *p.senders.Load() {
		s.FlushNotices()
	}
}

func (p *peers) ready(part uint32, to partition.Member) {
	if s := p.sender(to); s != nil {
		s.Ready(part)
	}
}

// flush sends the queued messages. If entries is true, it also sends everything that is
// ready, which includes the new entries. The caller must not hold the lock of a replica.
func (p *peers) flush(entries bool) {
	for _, s := range *p.senders.Load() {
		s.Flush(entries)
	}
}

func (p *peers) close() { p.publish(map[replication.Peer]*replication.Sender{}) }

// Next implements [replication.Source].
func (n *Node) Next(part uint32, to replication.Peer, mayWait bool) (m partition.Message, wait, ok bool) {
	r := n.Replica(part)
	if r == nil {
		return m, false, false
	}
	member, ok := r.memberOf(to)
	switch {
	case !ok:
		return m, false, false
	case !r.catchesUp(member):
		return r.next(member, mayWait, r.node.config.MaxBatchBytes)
	case !mayWait:
		return m, true, false
	}
	m, ok = r.nextAtRate(member)
	return m, false, ok
}

// Reconnected implements [replication.Source].
func (n *Node) Reconnected(to replication.Peer) {
	for _, r := range n.allReplicas() {
		if member, ok := r.memberOf(to); ok {
			r.do(func(sm *partition.Replica) {
				sm.Reconnected(member)
				if b := r.backlogs[member]; b != nil {
					b.restart(sm.Last().LSN) // the backlog grew while the peer was away
				}
			})
		}
	}
}

// Protocol implements [replication.Source].
func (n *Node) Protocol() int { return n.cluster.Map().Protocol }

// memberOf returns the member of the partition that is on the given peer.
func (r *Replica) memberOf(p replication.Peer) (partition.Member, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.sm.View().Members {
		if peerOf(m) == p {
			return m, true
		}
	}
	return partition.Member{}, false
}
