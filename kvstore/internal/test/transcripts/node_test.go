package transcripts

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// node stands in for the engine, the WAL and the storage of one node. It carries out the
// [partition.Output] of its replica, and prints each part of it.
type node struct {
	cluster  *cluster
	name     string
	member   partition.Member
	crashed  bool
	hasLease bool

	// The production code.
	replica *partition.Replica
	primary *execute.Partition
	dirty   *execute.DirtyKeys

	// wal has the entries by LSN, including those of the unsynced writes.
	wal      map[uint64]partition.Entry
	unsynced []partition.Write
	// items are the committed keys, and digests their checksums after each LSN.
	items   map[string]command.Item
	digests map[uint64]uint64

	// role is the last role that was printed.
	role partition.Role
	// requests and digestRequests are those that wait for this replica.
	requests       []*request
	digestRequests []digestRequest
}

func newNode(c *cluster, name string) *node {
	member := partition.Member{Node: name, Store: name, Incarnation: 1}
	replica, err := partition.New(partition.DefaultConfig(member.Node, member.Store), partition.Recovered{})
	c.must(err)
	replica.Tick(c.now)
	return &node{
		cluster:  c,
		name:     name,
		member:   member,
		hasLease: true,
		replica:  replica,
		primary:  execute.NewPartition(0, new(execute.Absences), checksum),
		dirty:    execute.NewDirtyKeys(checksum),
		wal:      map[uint64]partition.Entry{},
		items:    map[string]command.Item{},
		digests:  map[uint64]uint64{},
	}
}

func checksum(data []byte) uint64 { return uint64(crc32.ChecksumIEEE(data)) }

func (n *node) print(format string, args ...any) { n.cluster.print(n.name, format, args...) }

// process follows each input to the replica. It carries out the output, and resumes what waits for it.
func (n *node) process() {
	n.carryOut(n.replica.Drain())
	n.serveDigests()
	n.resumeRequests()
}

func (n *node) carryOut(out partition.Output) {
	n.cluster.must(out.Fatal)
	for _, entry := range out.Committed {
		n.commit(entry)
	}
	if out.RoleChanged {
		n.roleChanged()
	}
	for _, w := range out.Writes {
		n.write(w)
	}
	for _, m := range slices.Concat(out.Messages, out.Notices) {
		n.send(m)
	}
	for _, peer := range out.Ready {
		n.sendAppends(peer)
	}
	for _, result := range out.Confirmed {
		for _, r := range n.requests {
			r.confirmed(result)
		}
	}
	if change := out.InSync; change != nil {
		text := "ProposeInSync " + formatMembers(change.InSync)
		n.cluster.send(n.name, raft, text, func() { n.cluster.proposeInSync(*change) })
	}
	if t := out.Transfer; t != nil {
		text := fmt.Sprintf("Transfer epoch=%d to=%s", t.Epoch, t.To.Node)
		n.cluster.send(n.name, raft, text, func() { n.cluster.transfer(*t) })
	}
	if out.Snapshot != nil {
		n.requestSnapshot(n.cluster.nodes[out.Snapshot.Node])
	}
	for _, v := range out.Verify {
		n.requestDigest(v)
	}
	for _, m := range out.Refused {
		n.print("reject replica %s", m.Node)
	}
	if out.Lost {
		n.print("report the loss of acknowledged entries")
	}
}

func (n *node) roleChanged() {
	role, _ := n.replica.Role()
	if role == n.role {
		return
	}
	n.role = role
	n.print("become %s", formatRole(n.replica))
	if role == partition.Follower {
		n.primary.Deposed()
		for _, r := range n.requests {
			r.deposed()
		}
	}
}

func (n *node) send(m partition.Message) {
	to := n.cluster.nodes[m.To.Node]
	n.cluster.send(n.name, to.name, formatMessage(m), func() {
		to.replica.Step(m)
		to.process()
	})
}

// sendAppends sends all that the primary has for a peer.
func (n *node) sendAppends(peer partition.Member) {
	for {
		m, load, ok := n.replica.NextAppend(peer)
		if !ok {
			return
		}
		if load {
			m, ok = n.replica.Loaded(m, n.readWAL(m.Prev.LSN+1))
		}
		if ok {
			n.send(m)
		}
	}
}

func (n *node) reconnected(peer *node) {
	n.replica.Reconnected(peer.member)
	n.process()
}

// write adds a write to the WAL. It is not durable before the next fsync.
func (n *node) write(w partition.Write) {
	n.unsynced = append(n.unsynced, w)
	if w.HasReset {
		clear(n.wal)
	}
	for _, entry := range w.Entries {
		for _, replaced := range n.readWAL(entry.LSN) {
			n.print("truncate %s", formatEntry(replaced))
			delete(n.wal, replaced.LSN)
		}
		n.print("append %s", formatEntry(entry))
		n.wal[entry.LSN] = entry
		n.cluster.must(n.dirty.Logged(entry.LSN, effectsOf(entry)))
	}
}

// readWAL returns the entries from an LSN on, or none if the WAL lacks that LSN.
func (n *node) readWAL(from uint64) (entries []partition.Entry) {
	for lsn := from; ; lsn++ {
		entry, ok := n.wal[lsn]
		if !ok {
			return entries
		}
		entries = append(entries, entry)
	}
}

func (n *node) needsFsync() bool { return len(n.unsynced) > 0 }

func (n *node) fsync() {
	if !n.needsFsync() {
		return
	}
	n.print("fsync %s", formatWrites(n.unsynced))
	last := n.unsynced[len(n.unsynced)-1]
	n.unsynced = nil
	n.replica.Synced(last.Seq)
	n.process()
}

// trimWAL drops the committed entries from the WAL, as a node does some time after a checkpoint.
func (n *node) trimWAL() {
	commit := n.replica.Commit()
	maps.DeleteFunc(n.wal, func(lsn uint64, _ partition.Entry) bool { return lsn <= commit })
	n.replica.Applied(commit)
	n.replica.Retained(commit + 1)
	n.process()
}

// commit applies a committed entry to the keys.
func (n *node) commit(entry partition.Entry) {
	n.print("commit %s", formatEntry(entry))
	for _, e := range effectsOf(entry) {
		if e.Kind == effect.Delete {
			delete(n.items, string(e.Key))
		} else {
			n.items[string(e.Key)] = command.ItemOf(e, entry.Position())
		}
	}
	n.digests[entry.LSN] = digestOf(n.items)
	n.primary.Committed(entry.LSN)
	n.dirty.Committed(entry.LSN)
	for _, r := range n.requests {
		r.committed(entry.LSN)
	}
}

func effectsOf(entry partition.Entry) []effect.Effect {
	if len(entry.Data) == 0 {
		return nil
	}
	decoded, err := effect.Decode(entry.Data)
	if err != nil {
		panic(err) // all entries come from request.Encode
	}
	return decoded.Effects
}

func (n *node) expireLease() {
	n.hasLease = false
	n.cluster.endDeparture(n)
}

// crash stops the node for the rest of the script.
func (n *node) crash() {
	n.crashed = true
	n.cluster.losePackets(func(p packet) bool { return p.from == n.name || p.to == n.name })
	n.expireLease()
}

func (n *node) printStatus() {
	n.print("%s: last=%s commit=%d data=%s", formatRole(n.replica),
		formatPosition(n.replica.Last()), n.replica.Commit(), formatItems(n.items))
}
