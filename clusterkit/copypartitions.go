package clusterkit

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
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
	ck.data.CopyPartitions(ck.checkedStorage(storage))
	ck.data.AddVerify(ck.api)
}

// checkedStorage panics unless the node can use the storage.
func (ck *ClusterKit) checkedStorage(storage Storage) appdata.Storage {
	switch {
	case storage.Read == nil || storage.Store == nil || storage.Delete == nil:
		panic("clusterkit: NewDB or CopyPartitions: a function is nil: set Read, Store and Delete")
	case ck.opts.ManagedReplication || ck.opts.ExplicitAcknowledge:
		panic("clusterkit: NewDB or CopyPartitions decides when a copy is complete: remove ManagedReplication and ExplicitAcknowledge from the options")
	case ck.data.HasStorage():
		panic("clusterkit: NewDB or CopyPartitions is called twice: call one of them with one Storage, and use a prefix in the keys for each kind of data")
	}
	return appdata.Storage{ReadFunc: storage.read, StoreFunc: storage.store, DeleteFunc: storage.Delete}
}

// The functions below convert items for the internal packages, which cannot import this one.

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

// errEmptyKey is the error of GetPartition("") with the copier. Storage.Read begins above "", so it
// would never return that key, and a move would lose it.
var errEmptyKey = fmt.Errorf("%w: the key is empty, and CopyPartitions cannot move such an item: use a key of at least one byte", fault.ErrBadRequest)
