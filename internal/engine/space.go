package engine

import "github.com/skshohagmiah/clusterkit/internal/engine/diskspace"

// RoomPath is the HTTP path where a node learns of the full disks of other nodes.
const RoomPath = diskspace.Path

// WriteReserve is the free space below which the node refuses new data from clients.
const WriteReserve = diskspace.WriteReserve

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
