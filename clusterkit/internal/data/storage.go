package data

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/db"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/copier"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/latecommit"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

// CopyPartitions lets the copier move the partitions of a storage.
func (d *Data) CopyPartitions(storage appdata.Storage) {
	c, host := d.useStorage(storage, copier.KeepsTombstones)
	d.Hooks.SetCopier(func(ctx context.Context, change hooks.Change) error {
		report := func(err error) { d.Failures.Record(host.Partition(change.Index), change.Member, err) }
		if err := db.AwaitCopyWithoutDB(ctx, host, change.Index, report); err != nil {
			return err
		}
		return host.Copying(ctx, host.Partition(change.Index), func() error { return c.Copy(ctx, change.Index, change.Member) })
	})
}

// NewDB replicates and moves the partitions of a storage. The caller must run [db.DB.Lead]
// for each partition that this node leads.
func (d *Data) NewDB(storage appdata.Storage) *db.DB {
	c, host := d.useStorage(storage, copier.DropsTombstones)
	db := db.NewDB(host, db.Cluster{
		Changed:    d.Life.Changed,
		CanRoute:   d.canRoute,
		IsStarting: d.isStarting,
		Failures:   d.Failures,
		Degraded:   d.Degraded,
		Copied:     c.Storage(),
	})
	d.Hooks.SetCopier(func(ctx context.Context, change hooks.Change) error {
		return db.CatchUp(ctx, change.Index, change.Member, func() error { return c.Copy(ctx, change.Index, change.Member) })
	})
	d.db.Store(db)
	return db
}

// canRoute reports whether this node can find the primary of a key. A node that is stopping or has
// left uses its last map, so that its clients' last requests succeed.
func (d *Data) canRoute() bool {
	if d.Life.IsStopping() || d.Life.HasLeft() {
		return !d.Life.HasClosedPorts()
	}
	return d.HoldsLease()
}

// GroupCommit lets the writes of a DB share the calls of storeAll.
func (d *Data) GroupCommit(storeAll ledger.StoreAll) {
	host := d.host.Load()
	guarded := func(ctx context.Context, byPartition map[string][]appdata.Item) error {
		return host.Guard.Track(ctx, byPartition, func() error { return storeAll(ctx, byPartition) })
	}
	host.GroupCommit = appdata.NewGroupCommit(host.Ledger.ForGroupCommit(guarded))
}

// AddVerify adds the route of "kvctl partition verify" to the API of a node with a storage.
func (d *Data) AddVerify(api *httpapi.API) {
	httpapi.AddVerify(api, db.VerifyPath, db.NewVerifier(d.host.Load(), d.copier.Load().Pace).Verify)
}

// useStorage adds what CopyPartitions and NewDB have in common: the source's side of a copy, the
// replicas, and the release hook.
func (d *Data) useStorage(data appdata.Storage, tombstones copier.Tombstones) (*copier.Copier, *follower.Host) {
	data, guard := d.guardStorage(data, tombstones)
	copied := data
	var l *ledger.Ledger
	if tombstones == copier.DropsTombstones {
		l = d.newLedger(data)
		data = l.ForReplicas()
		copied = l.ForCopier()
	}
	saved := follower.NewSalvage(d.DataDir, d.Log)
	c := copier.New(copier.Node{
		Map: d.Map, Watch: d.Watch, HoldsLease: d.HoldsLease, ID: d.ID, Store: d.StoreID,
		Peers: d.Peers, Progressed: d.Hooks.Progressed, SaveLost: saved.SaveLost, Tombstones: tombstones, Log: d.Log,
	}, copied)
	host := follower.NewHost(follower.Node{
		ID: d.ID, Store: d.StoreID, Context: d.Life.Running(), Map: d.Map, Joined: d.Joined, IsPrimary: d.IsPrimary,
		Sequencer: &d.sequencer, Peers: d.Peers, Handle: d.HandleForNodes, HandleUpgrade: d.HandleUpgrade,
		ExternalHTTP: d.ExternalHTTP, Calls: &d.storageCalls, Ledger: l, Salvage: saved, Throttle: c, Log: d.Log,
		Degraded: d.Degraded, LeasedMap: d.LeasedMap,
		Propose: func(ctx context.Context, command state.Command) error {
			_, err := d.Proposer.Propose(ctx, command)
			return err
		},
		GiveUp: func(partition int, epoch uint64) {
			d.GiveUp(partition, epoch)
			d.Life.Notify()
		},
	}, data, guard)
	d.host.Store(host)
	d.Hooks.SetCopierRelease(host.Release)
	d.HandleForNodes(copier.Pattern(), c)
	d.copier.Store(c)
	return c, host
}

func (d *Data) newLedger(data appdata.Storage) *ledger.Ledger {
	if d.Volatile {
		return ledger.NewVolatile(data, d.Log)
	}
	l := ledger.New(d.DataDir, data, d.Log)
	d.ledger.Store(l)
	return l
}

// guardStorage protects a storage that may purge its tombstones from late commits.
func (d *Data) guardStorage(data appdata.Storage, tombstones copier.Tombstones) (appdata.Storage, *latecommit.Guard) {
	journal := &latecommit.Journal{Context: d.Life.Running(), Dir: d.Dir.Path, Volatile: d.Volatile, Log: d.Log}
	if tombstones == copier.KeepsTombstones || d.Volatile {
		journal.Remove()
	}
	if tombstones == copier.KeepsTombstones {
		return data, nil
	}
	guard := latecommit.NewGuard(data, journal)
	return guard.Storage(), guard
}
