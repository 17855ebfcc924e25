package engine

import (
	"context"

	"github.com/skshohagmiah/clusterkit/engine/internal/diskspace"
)

// RoomPath is the HTTP path where a node learns of the full disks of other nodes.
const RoomPath = diskspace.Path

// WriteReserve is the free space below which the node refuses new data from clients.
const WriteReserve = diskspace.WriteReserve

// LowWatermark returns the free space below which a disk of this size is low on space.
func LowWatermark(size int64) int64 { return diskspace.LowWatermark(size) }

// Footprint is the disk space that a [Storage] takes.
type Footprint = diskspace.Footprint

// Room is what a disk has space for.
type Room = diskspace.Room

// The rooms that an entry can need.
const (
	ForData      = diskspace.ForData
	ForRewrites  = diskspace.ForRewrites
	ForDeletions = diskspace.ForDeletions
)

// CheckRoom returns an error that names the disks if a partition has no room for an entry.
// It also fails while a recovered partition lacks copies. The primary calls it before it appends
// the entry of a client.
func (n *Node) CheckRoom(partition uint32, need Room) error {
	if err := n.checkRecovered(partition); err != nil {
		return err
	}
	return n.space.Check(partition, need)
}

// DiskFull reports whether the node accepts no new data from clients for lack of disk space.
func (n *Node) DiskFull() bool { return n.space.Room() > ForData }

// ShortenLog frees the space of old entries once, and keeps at least some bytes of the newest.
// The application calls it after most of its data were deleted.
func (n *Node) ShortenLog(keep int64) { n.commitLog.log.Shorten(keep) }

func newSpaceWatch(n *Node) *diskspace.Watch {
	return diskspace.NewWatch(diskspace.Options{
		Self:      n.self.Node,
		Dir:       n.dir,
		Map:       n.cluster.Map,
		Free:      n.free,
		SaveSpace: func(save bool) { n.commitLog.log.SaveSpace(save) }, // the log is not open yet
		Client:    n.client,
		Logger:    n.log,
	})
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

// reportDiskUsage keeps the disk usage of this node in the map up to date until the context ends.
func (n *Node) reportDiskUsage(ctx context.Context) {
	reporter := diskspace.Reporter{Self: n.self.Node, Cluster: n.cluster, Measure: n.measureDisk, Logger: n.log}
	reporter.Run(ctx)
}

// measureDisk returns the free space for replicas, and what they take.
func (n *Node) measureDisk() (free int64, f Footprint, ok bool) {
	data, dataErr := n.storage.Free()
	log, logErr := n.commitLog.log.Free()
	f, known := n.storage.Footprint()
	if dataErr != nil || logErr != nil || !known {
		return 0, f, false
	}
	if n.space.Room() == diskspace.NoRoom {
		f.Reclaimable = 0 // reclaiming needs space too
	}
	// The log may have a small disk of its own, which matters only when it is low itself.
	if int64(log) < LowWatermark(0) {
		return int64(min(data, log)), f, true
	}
	return int64(data), f, true
}
