package clusterkit

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/copier"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
)

// Item is one entry of a partition, such as a row, a key with its value, or a file.
type Item struct {
	// Key names the item within its partition. It may have any bytes, but must not be empty.
	// With CopyPartitions, [ClusterKit.GetPartition] therefore refuses the empty key.
	Key string
	// Value may have up to 1 GiB in a copy. A node has a few values in memory at a time. A write
	// is limited further, because it must reach all copies within a second.
	Value []byte
	// Version is that of the write, from [ClusterKit.Replicate]. It must not be zero. Data that
	// never had a version can use Version{Counter: 1}, which is below those of all writes.
	Version Version
	// Deleted marks a key whose last write has deleted it. Keep such an item like any other.
	// Otherwise a copy from another node, or a node that was down, brings the key back.
	Deleted bool
}

// Storage is how [ClusterKit.CopyPartitions] reaches the data of the application on this node. Its
// functions are called concurrently, with each other and with the application's own writes. Each
// should return soon when its context ends. After an error or a panic, it is called again.
type Storage struct {
	// Read calls yield for the items whose keys are above after, deleted ones included, in the
	// order of the bytes of their keys. after is "" at the beginning. Read stops when yield returns
	// false, which it does at the latest for item number limit. So limit suits an SQL query.
	//
	// Read may stop earlier, but a call that yields nothing means that no item follows. A partition
	// without data is no error. yield does not block, and copies what it needs, so Read may hold a
	// lock or a transaction, and reuse its buffers.
	Read func(ctx context.Context, partitionID, after string, limit int, yield func(Item) bool) error

	// Store stores each item, unless its key already has a higher version. That comparison and the
	// write must be one step, because new writes arrive meanwhile. When Store returns nil, the items
	// must be as durable as an acknowledged write.
	//
	// A call has up to 1,000 items in the order of their keys, with about 1 MiB or one larger item.
	// Store may keep them, but must not change the bytes of their values.
	Store func(ctx context.Context, partitionID string, items []Item) error

	// Delete deletes all items of a partition that has moved away, and succeeds if there are none.
	// It is a hook of [ClusterKit.HandlePartitionRelease].
	Delete func(ctx context.Context, partitionID string) error
}

// CopyPartitions lets the library move the data of the application. It copies each partition that
// this node needs from a node with a complete copy, and deletes each one that has moved away. The
// application only sends its writes to all copies, with [ClusterKit.Replicate].
//
// A copy travels in batches with checksums. If its source dies, it continues from another one at
// the same key. After a restart, this node compares what it holds with the source, and receives only
// the items that differ. Each node receives two copies at a time and 32 MiB per second, and sends as
// much. "kvctl migration throttle" changes that, and [ClusterKit.PauseMoves] holds copies back.
//
// Call CopyPartitions once, on every node, before [ClusterKit.Start]. It adds a hook, as
// [ClusterKit.HandlePartitionChange] does, and the route POST /clusterkit/copy. It panics if a
// function is nil, and with [Options.ManagedReplication] or [Options.ExplicitAcknowledge].
func (ck *ClusterKit) CopyPartitions(storage Storage) {
	switch {
	case storage.Read == nil || storage.Store == nil || storage.Delete == nil:
		panic("clusterkit: CopyPartitions: a function is nil: set Read, Store and Delete")
	case ck.opts.ManagedReplication || ck.opts.ExplicitAcknowledge:
		panic("clusterkit: CopyPartitions decides when a copy is complete: remove ManagedReplication and ExplicitAcknowledge from the options")
	case ck.copier.Load() != nil:
		panic("clusterkit: CopyPartitions is called twice: use one Storage, with a prefix in the keys for each kind of data")
	}
	node := copier.Node{
		Map: ck.Map, Watch: ck.Watch, HoldsLease: ck.HoldsLease, ID: ck.opts.NodeID, Store: ck.storeID,
		Peers: ck.peers, Progressed: ck.hooks.Progressed, Log: ck.log,
	}
	c := copier.New(node, copier.Storage{Read: storage.read, Store: storage.store})
	ck.hooks.SetCopier(func(ctx context.Context, change hooks.Change) error { return c.Copy(ctx, change.Index, change.Member) })
	ck.hooks.AddRelease(storage.delete)
	ck.handleForNodes(copier.Pattern(), c)
	ck.copier.Store(c)
}

// read and store convert the items for package copier, which cannot import this one.

func (s Storage) read(ctx context.Context, partitionID, after string, limit int, yield func(copier.Item) bool) error {
	return s.Read(ctx, partitionID, after, limit, func(i Item) bool {
		return yield(copier.Item{Key: i.Key, Value: i.Value, Epoch: i.Version.Epoch, Counter: i.Version.Counter, Deleted: i.Deleted})
	})
}

func (s Storage) store(ctx context.Context, partitionID string, received []copier.Item) error {
	items := make([]Item, len(received))
	for n, i := range received {
		items[n] = Item{Key: i.Key, Value: i.Value, Version: Version{Epoch: i.Epoch, Counter: i.Counter}, Deleted: i.Deleted}
	}
	return s.Store(ctx, partitionID, items)
}

func (s Storage) delete(ctx context.Context, partitionID string) error {
	if err := s.Delete(ctx, partitionID); err != nil {
		return fmt.Errorf("Storage.Delete: %w", err)
	}
	return nil
}

// errEmptyKey is the error of GetPartition("") with the copier. Storage.Read begins above "", so it
// would never return that key, and a move would lose it.
var errEmptyKey = fmt.Errorf("%w: the key is empty, and CopyPartitions cannot move such an item: use a key of at least one byte", fault.ErrBadRequest)
