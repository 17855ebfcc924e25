// Package diskspace decides what a node still accepts when disks fill up.
//
// The free space of a disk gives its [Room]. A [Watch] measures that for this node, and exchanges
// it with the other nodes. "Full disks" in the engine's DESIGN.md explains the rules.
package diskspace

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
)

// The less disk space is free, the less a node accepts. It always accepts entries without
// data. So it can hand over its partitions, which frees space.
const (
	// CopyReserve is the free space that copies must leave, so that writes go on.
	CopyReserve = WriteReserve + 128<<20
	// WriteReserve is the free space below which the node rejects new data from clients. The
	// rest is for the data that it has accepted before, for deletions, for the log, and for
	// compactions, which need space before they free any.
	WriteReserve = 384 << 20
	// replicaReserve is the free space below which it also rejects data from primaries. It is
	// lower, so that replicas whose disks fill together stay in sync, and get the deletions.
	replicaReserve = 256 << 20
	// deleteReserve is the free space below which it also rejects deletions.
	deleteReserve = 128 << 20
	// spaceMargin is how much more than a reserve must be free before the node accepts such writes again.
	spaceMargin = 32 << 20
)

// Room is what a disk has space for. Each level also has space for the later ones.
type Room int

const (
	// ForData is the room for any entry.
	ForData Room = iota
	// ForRewrites is the room for an entry that replaces data by data of the same size.
	ForRewrites
	// ForDeletions is the room for an entry that only frees space.
	ForDeletions
	// NoRoom is the room for an entry without data.
	NoRoom
)

// next returns the room of a disk that had room r, and now has some bytes free.
func (r Room) next(free uint64) Room {
	for level, reserve := range []uint64{WriteReserve, replicaReserve, deleteReserve} {
		if Room(level) < r {
			reserve += spaceMargin
		}
		if free >= reserve {
			return Room(level)
		}
	}
	return NoRoom
}

// rooms has the room of each node whose disk is almost full.
type rooms map[string]Room

// obstacles returns the nodes whose disks keep a partition from taking an entry. The primary
// needs room, and at least MinInSync in-sync replicas, because those cannot be left behind.
func (r rooms) obstacles(m *clusterkit.Map, p *clusterkit.Partition, need Room) (full []string) {
	if r[p.Primary] > need {
		return []string{p.Primary}
	}
	for _, c := range p.InSync {
		if m.Present(c) && r[c.Node] > need {
			full = append(full, c.Node)
		}
	}
	if copies.Complete(m, p)-len(full) >= m.Config.MinInSync {
		return nil
	}
	return full
}

// refuses reports whether the replica on a node rejects entries with data.
func (r rooms) refuses(m *clusterkit.Map, p *clusterkit.Partition, node string) bool {
	switch {
	case r[node] < ForDeletions:
		return false
	case copies.Complete(m, p) < m.Config.MinInSync:
		return false // the partition takes nothing from clients, and may need this replica
	case r[node] == NoRoom:
		return true
	}
	// If the primary takes no data, its entries are deletions, or were taken a moment ago.
	inSync := slices.ContainsFunc(p.InSync, func(c clusterkit.Member) bool { return c.Node == node })
	return !inSync || r.obstacles(m, p, ForData) == nil
}

// check returns an error that names the disks if a partition has no room for an entry.
func (r rooms) check(m *clusterkit.Map, p *clusterkit.Partition, need Room) error {
	switch full := r.obstacles(m, p, need); {
	case full == nil:
		return nil
	case full[0] == p.Primary:
		return fmt.Errorf("the disk of the primary is almost full: free some space on %s", p.Primary)
	default:
		return fmt.Errorf("the disk of a replica is almost full: free some space on %s", strings.Join(full, " or "))
	}
}
