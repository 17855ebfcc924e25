package control

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// This file connects the application's storage to the node.

// CopyPartitions lets the library move the data of a storage.
func (ck *Plane) CopyPartitions(storage appdata.Storage) {
	ck.checkStorageOptions()
	ck.data.CopyPartitions(storage)
	ck.data.AddVerify(ck.api)
}

// NewDB lets the library write, read and move the data of a storage. seal and size may be nil.
func (ck *Plane) NewDB(storage appdata.Storage, seal func(ctx context.Context, next string) (string, error), size func(context.Context) (int64, error)) *db.DB {
	ck.checkStorageOptions()
	database := ck.data.NewDB(storage)
	ck.data.UseSeal(seal)
	ck.data.AddVerify(ck.api)
	ck.addDBRoutes(database)
	if size != nil {
		ck.metrics.DB.size.Store(&size)
	}
	ck.terms.Add(database.Lead)
	return database
}

// CloseOnStop sets the function that closes the storage. It may be nil.
func (ck *Plane) CloseOnStop(closeStorage func() error) { ck.closeStorage = closeStorage }

// checkStorageOptions panics unless the node can use a storage.
func (ck *Plane) checkStorageOptions() {
	switch {
	case ck.opts.ManagedReplication || ck.opts.ExplicitAcknowledge:
		panic("clusterkit: NewDB or CopyPartitions decides when a copy is complete: remove ManagedReplication and ExplicitAcknowledge from the options")
	case ck.data.HasStorage():
		panic("clusterkit: NewDB or CopyPartitions is called twice: call one of them with one Storage, and use a prefix in the keys for each kind of data")
	}
}

// GroupCommit lets the writes of the DB share a transaction. It panics after the start.
func (ck *Plane) GroupCommit(storeAll func(ctx context.Context, byPartition map[string][]appdata.Item) error) {
	if ck.life.IsStarted() {
		panic("clusterkit: GroupCommit: call it with a function, before Start")
	}
	ck.data.GroupCommit(storeAll)
}

// Seal sets the function by which the DB recognizes an older storage. It panics after the start.
func (ck *Plane) Seal(swap func(ctx context.Context, next string) (string, error)) {
	if ck.life.IsStarted() {
		panic("clusterkit: Seal: call it with a function, before Start")
	}
	ck.data.UseSeal(swap)
}

// Replicate makes one write on all replicas of a partition that this node leads.
func (ck *Plane) Replicate(ctx context.Context, partition *topology.Partition, write func(ctx context.Context, node *topology.Node, version appdata.Version) error) error {
	return ck.data.Replicate(ctx, partition, ck.Self(), write)
}

// errEmptyKey is the error of GetPartition("") with the copier. Storage.Read begins above "", so it
// would never return that key, and a move would lose it.
var errEmptyKey = fmt.Errorf("%w: the key is empty, and CopyPartitions cannot move such an item: use a key of at least one byte", fault.ErrBadRequest)
