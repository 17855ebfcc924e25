package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/copies"
)

// The less disk space is free, the less a node accepts. It always accepts entries without
// data. So it can hand over its partitions, which frees space.
const (
	// copyReserve is the free space that copies must leave, so that writes go on.
	copyReserve = WriteReserve + 128<<20
	// WriteReserve is the free space below which the node refuses new data from clients. The
	// rest is for the data that it has accepted before, for deletions, for the log, and for
	// compactions, which need space before they free any.
	WriteReserve = 384 << 20
	// replicaReserve is the free space below which it also refuses data from primaries. It is
	// lower, so that replicas whose disks fill together stay in sync, and get the deletions.
	replicaReserve = 256 << 20
	// deleteReserve is the free space below which it also refuses deletions.
	deleteReserve = 128 << 20
	// spaceMargin is how much more than a reserve must be free to end its refusals.
	spaceMargin = 32 << 20
	// spaceInterval is how often the node looks at its free space.
	spaceInterval = 250 * time.Millisecond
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
	noRoom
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
	return noRoom
}

// rooms has the room of each node whose disk is almost full.
type rooms map[string]Room

// obstacles returns the nodes whose disks keep a partition from taking an entry. The primary
// needs room, and at least MinInSync in-sync copies, because those cannot be left behind.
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

// refuses reports whether the replica on a node refuses entries with data.
func (r rooms) refuses(m *clusterkit.Map, p *clusterkit.Partition, node string) bool {
	switch {
	case r[node] < ForDeletions:
		return false
	case copies.Complete(m, p) < m.Config.MinInSync:
		return false // the partition takes nothing from clients, and may need this copy
	case r[node] == noRoom:
		return true
	}
	// If the primary takes no data, its entries are deletions, or were taken a moment ago.
	inSync := slices.ContainsFunc(p.InSync, func(c clusterkit.Member) bool { return c.Node == node })
	return !inSync || r.obstacles(m, p, ForData) == nil
}

// CheckRoom returns an error that names the disks if a partition has no room for an entry.
// It also fails while a recovered partition lacks copies. The primary calls it before it appends
// the entry of a client.
func (n *Node) CheckRoom(partition uint32, need Room) error {
	if err := n.checkRecovered(partition); err != nil {
		return err
	}
	known := n.space.rooms()
	if len(known) == 0 {
		return nil
	}
	m := n.cluster.Map()
	if m == nil {
		return nil // no replica serves
	}
	p := &m.Partitions[partition]
	switch full := known.obstacles(m, p, need); {
	case full == nil:
		return nil
	case full[0] == p.Primary:
		return fmt.Errorf("the disk of the primary is almost full: free some space on %s", p.Primary)
	default:
		return fmt.Errorf("the disk of a replica is almost full: free some space on %s", strings.Join(full, " or "))
	}
}

// DiskFull reports whether the node accepts no new data from clients for lack of disk space.
func (n *Node) DiskFull() bool { return n.room() > ForData }

// ShortenLog frees the space of old entries once, and keeps at least some bytes of the newest.
// The application calls it after most of its data were deleted.
func (n *Node) ShortenLog(keep int64) { n.commitLog.log.Shorten(keep) }

func (n *Node) room() Room { return n.space.rooms()[n.self.Node] }

// watchSpace keeps the room of this node up to date until the context ends.
func (n *Node) watchSpace(ctx context.Context) {
	again := time.NewTicker(spaceInterval)
	defer again.Stop()
	for room := ForData; ; {
		before := room
		if free, err := n.free(); err == nil { // else the next write finds that the disk fails
			n.space.free.Store(free)
			room = room.next(free)
		}
		n.space.record(n.self.Node, room)
		switch {
		case room > before:
			n.log.Error(n.spaceWarnings()[0])
		case room < before && room == ForData:
			n.log.Info("the disk has space again: this node accepts data", "free", n.space.free.Load())
		}
		n.commitLog.log.SaveSpace(room > ForData)
		if max(room, before) > ForData {
			n.reportRoom(ctx, room)
		}
		select {
		case <-ctx.Done():
			return
		case <-again.C:
		}
	}
}

// spaceWarnings describes the disk of this node if it is almost full.
func (n *Node) spaceWarnings() []string {
	fix := "delete data, enlarge the disk or add a node"
	switch n.room() {
	case ForData:
		return nil
	case noRoom:
		fix = fmt.Sprintf("remove other files or enlarge the disk; deletions need %d MiB", (deleteReserve+spaceMargin)>>20)
	}
	return []string{fmt.Sprintf("the disk is almost full: %d MiB are free for %s, and writes resume at %d MiB: %s",
		n.space.free.Load()>>20, n.space.dir, (WriteReserve+spaceMargin)>>20, fix)}
}

// free returns the free disk space for the data and for the log, whichever is less.
func (n *Node) free() (uint64, error) {
	data, err := n.storage.Free()
	if err != nil {
		return 0, err
	}
	log, err := n.commitLog.log.Free()
	return min(data, log), err
}
