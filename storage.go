package clusterkit

import (
	"context"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Item is one entry of a partition, such as a row, a key with its value, or a file.
type Item struct {
	// Key names the item within its partition. It may have any bytes, but must not be empty.
	// With CopyPartitions, [ClusterKit.GetPartition] therefore refuses the empty key.
	Key string
	// Value may have up to 1 GiB in a copy. A node has a few values in memory at a time. A write
	// is limited further: see [DB.Write] and [ClusterKit.Replicate].
	Value []byte
	// Version is that of the write. In the storage, it must not be zero. Data that
	// never had a version can use Version{Counter: 1}, which is below those of all writes.
	Version Version
	// Deleted marks a tombstone: the last write has deleted the key. If all writes go through a [DB],
	// the storage may drop it at any time. Otherwise it must keep it, or a node that was down brings
	// the key back.
	Deleted bool
}

// Storage is how [NewDB] and [ClusterKit.CopyPartitions] reach the application's data on this node. Its
// functions are called concurrently, with each other and with the application's own writes. Each
// should return soon when its context ends. After an error or a panic, it is called again.
type Storage struct {
	// Read calls yield for the items whose keys are above after, deleted ones included, in the
	// order of the bytes of their keys. after need not be a key, and is "" at the beginning. Read stops
	// when yield returns false, which it does at the latest for item number limit. So limit suits an
	// SQL query. A [DB] also reads single keys this way, so Read should seek and not scan.
	//
	// Read may stop earlier, but a call that yields nothing means that no item follows. A partition
	// without data is no error. yield does not block, and copies what it needs, so Read may hold a
	// lock or a transaction, and reuse its buffers.
	Read func(ctx context.Context, partitionID, after string, limit int, yield func(Item) bool) error

	// Store stores each item, unless its key already has a higher version. So an item with an equal
	// version replaces the stored one. That comparison and the write must be one step, because new
	// writes arrive meanwhile. When Store returns nil, the items must be as durable as an acknowledged write.
	// After an error, they may still be committed: with a [DB], for up to a day.
	//
	// A call has up to 1,000 items in the order of their keys, with about 1 MiB or one larger item.
	// Store may keep them, but must not change the bytes of their values.
	Store func(ctx context.Context, partitionID string, items []Item) error

	// Delete deletes all items of a partition that has moved away, and succeeds if there are none.
	// It is a hook of [ClusterKit.HandlePartitionRelease]. Unless the data is volatile, the library
	// first reads the partition, and saves the items that the other nodes have lost.
	// After an error, the deletion may still be committed: with a [DB], for up to an hour.
	Delete func(ctx context.Context, partitionID string) error

	// Seal is optional, and only a [DB] with durable storage calls it. It durably stores next, a text of up
	// to 64 bytes, together with the items, and returns the value of the previous call. It returns ""
	// instead if anything but this DB may have changed the storage since.
	//
	// The DB calls it at each start, and up to ten times a second while keys are deleted. So it recognizes
	// any older copy of the storage, and a restarted node does not have to compare all its items. If Seal
	// cannot detect other writers, the DB may miss single edited items.
	Seal func(ctx context.Context, next string) (previous string, err error)

	// Size is optional. It returns the bytes that all items take on this node, for the metrics of a [DB].
	// Each scrape calls it, so it must not read the items.
	Size func(ctx context.Context) (bytes int64, err error)

	// Close is optional. The node calls it once when it stops, even if its start has failed or has never
	// begun. A canceled call of another function may overlap with it or follow it, and may then fail.
	Close func() error
}

// CopyPartitions lets the library move the data of the application. It copies each partition that
// this node needs from a node with a complete copy, and deletes each one that has moved away. The
// application only sends its writes to all copies, with [ClusterKit.Replicate]. [NewDB] does that too,
// and is the better choice unless the application has its own transport.
//
// A copy travels in batches with checksums. If its source dies, it continues from another one at
// the same key. After a restart, this node compares what it holds with the source, and receives only
// the items that differ. Each node receives two copies at a time and 32 MiB per second, and sends as
// much. "kvctl migration throttle" changes that, and [ClusterKit.PauseMoves] holds copies back.
//
// Call CopyPartitions once, on every node, before [ClusterKit.Start]. It adds a hook, as
// [ClusterKit.HandlePartitionChange] does, and routes below /clusterkit/. It panics if a
// function is nil, and with [Options.ManagedReplication] or [Options.ExplicitAcknowledge].
func (ck *ClusterKit) CopyPartitions(storage Storage) {
	ck.plane().CopyPartitions(storage.internal())
	ck.plane().CloseOnStop(storage.Close)
}

// Version orders the writes of one partition. A write that begins after another one has ended
// has the higher version, also after a failover or a restart. The zero value is below all others.
type Version struct {
	// Epoch is that of the primary, and Counter rises with each of its writes.
	Epoch, Counter uint64
}

// After reports whether v is higher than other.
func (v Version) After(other Version) bool {
	return appdata.Version(v).After(appdata.Version(other))
}

// Replicate makes one write on all copies of a partition that this node leads. It is for applications
// with their own transport; others use [NewDB]. It calls write for all replicas at once. If they
// succeed, it calls write for this node, so a reader here sees only what the replicas have. Each
// call must store the value durably with its version, unless that node already has a higher one.
//
// If Replicate returns nil, the write may be acknowledged: every present and future copy has it.
// The error matches [ErrNotPrimary] if nothing was written. It also matches [ErrUnavailable] if the
// partition has fewer in-sync replicas than Config.MinInSync, or a verification holds writes back.
//
// Any other error matches [ErrUnknown]. The write may then be on some copies, and can appear or
// disappear with a failover, so the client must retry it. The log, the metrics and
// [ClusterKit.Warnings] name the node for which write has failed.
//
// The context of write ends one second after the call of Replicate. A slower write fails, because
// it may have missed a copy that was started in the meantime. It does not end earlier with ctx, so a
// client that disconnects leaves no write half done.
func (ck *ClusterKit) Replicate(ctx context.Context, partition *Partition, write func(ctx context.Context, node *Node, version Version) error) error {
	return ck.plane().Replicate(ctx, partition, func(ctx context.Context, node *Node, version appdata.Version) error {
		return write(ctx, node, Version(version))
	})
}

// The functions below convert items for the internal packages, which cannot import this one.

// internal panics if a function is missing.
func (s Storage) internal() appdata.Storage {
	if s.Read == nil || s.Store == nil || s.Delete == nil {
		panic("clusterkit: NewDB or CopyPartitions: a function is nil: set Read, Store and Delete")
	}
	return appdata.Storage{ReadFunc: s.read, StoreFunc: s.store, DeleteFunc: s.Delete}
}

func (s Storage) read(ctx context.Context, partitionID, after string, limit int, yield func(appdata.Item) bool) error {
	return s.Read(ctx, partitionID, after, limit, func(item Item) bool { return yield(item.internal()) })
}

func (s Storage) store(ctx context.Context, partitionID string, received []appdata.Item) error {
	return s.Store(ctx, partitionID, publicItems(received))
}

func publicItems(received []appdata.Item) []Item {
	items := make([]Item, len(received))
	for i, item := range received {
		items[i] = publicItem(item)
	}
	return items
}

func (i Item) internal() appdata.Item {
	return appdata.Item{Key: i.Key, Value: i.Value, Version: appdata.Version(i.Version), Deleted: i.Deleted}
}

func publicItem(i appdata.Item) Item {
	if i.Value == nil {
		i.Value = []byte{} // an SQL driver would store nil as NULL
	}
	return Item{Key: i.Key, Value: i.Value, Version: Version(i.Version), Deleted: i.Deleted}
}
