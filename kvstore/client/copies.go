package client

import (
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
)

// Every in-sync copy of a partition answers reads. This file chooses one of them. It is normally the
// primary, so that each value is in the cache of only one node. A client with a zone takes a copy there.
// The reads of a busy key go to all these copies, so that it does not overload one node.

// toRead is like [binaryConns.to] for a read of a key.
func (s *binaryConns) toRead(key string) (conn *binaryconn.Conn, partition int) {
	routes := s.pool.Routes()
	if routes == nil || len(routes.Followers) == 0 || !s.offered.Load() {
		return s.to(key)
	}
	isBusy := s.readKeys.read(key)
	if !isBusy && s.zone == "" {
		return s.to(key)
	}

	partition = topology.PartitionOf(routes.Hash, key, len(routes.Primaries))
	var memory [8]int
	nodes := nearestCopies(memory[:0], routes, partition, s.zone)
	first := 0
	if isBusy && len(nodes) > 0 {
		first = rand.IntN(len(nodes)) //nolint:gosec // it only spreads the load
	}
	for i := range nodes {
		node := routes.Nodes[nodes[(first+i)%len(nodes)]]
		if conn = s.toNode(routes.Cluster, node); conn != nil {
			return conn, partition
		}
	}
	return s.to(key)
}

// nearestCopies appends the nodes that answer reads of a partition to dst, the primary first. If some are
// in the zone, it appends only those.
func nearestCopies(dst []int, routes *binaryconn.Routes, partition int, zone string) []int {
	if primary := routes.Primaries[partition]; primary >= 0 {
		dst = append(dst, primary)
	}
	dst = append(dst, routes.Followers[partition]...)
	isNear := func(node int) bool { return routes.Nodes[node].Zone == zone }
	if zone == "" || !slices.ContainsFunc(dst, isNear) {
		return dst
	}
	return slices.DeleteFunc(dst, func(node int) bool { return !isNear(node) })
}

// nearAddress returns the node to which a read of a key goes first over HTTP, or "" for the current endpoint.
func (s *binaryConns) nearAddress(key string) string {
	if s.zone == "" {
		return ""
	}
	if conn, _ := s.toRead(key); conn != nil {
		return conn.Addr
	}
	return ""
}

// busyReads is how many reads a key must be ahead of the others in its slot to count as busy.
const busyReads = 100

// readKeys guesses which keys a client reads again and again, and finds unchanged. A key that changes often
// stays on its primary, because a follower would pass most of its reads on.
//
// It is safe for concurrent use, and may then lose a count.
type readKeys struct {
	seed maphash.Seed
	// slots is a small hash table. A slot has the hash of a key, the hash of its last version, and a count.
	// A read of that key raises the count, and one of another key lowers it. At 0, the other key takes the slot.
	slots [256]atomic.Uint64
}

// The parts of a slot.
const (
	keyMask     = 0xffffffff_000000_00
	versionMask = 0x00000000_ffffff_00
	countMask   = 0x00000000_000000_ff
)

// read counts a read of a key, and reports whether the key is busy.
func (k *readKeys) read(key string) bool {
	slot, tag := k.slotOf(maphash.String(k.seed, key))
	state := slot.Load()
	count := state & countMask
	switch {
	case count == 0:
		slot.Store(tag + 1)
	case state&keyMask != tag:
		slot.Store(state - 1)
	case count < 2*busyReads:
		slot.Store(state + 1)
	}
	return state&keyMask == tag && count >= busyReads
}

// answered takes the version that a key has after a read or a write. A new one starts its count again.
func (k *readKeys) answered(key []byte, version string) {
	slot, tag := k.slotOf(maphash.Bytes(k.seed, key))
	state := slot.Load()
	if state&keyMask != tag {
		return
	}
	if hash := maphash.String(k.seed, version) & versionMask; state&versionMask != hash {
		slot.Store(tag + hash + 1)
	}
}

// slotOf returns the slot for the hash of a key, and the part of the hash that the slot keeps.
func (k *readKeys) slotOf(hash uint64) (slot *atomic.Uint64, tag uint64) {
	return &k.slots[hash%uint64(len(k.slots))], hash & keyMask
}
