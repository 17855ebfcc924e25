package data

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// storageCheck tells the cluster whether the storage of a DB still has what this node has
// acknowledged. Without it, an empty database could become the primary and erase the other replicas.
type storageCheck struct {
	d       *Data
	host    *follower.Host
	ledger  *ledger.Ledger
	logOnce sync.Once
}

// StartStorageCheck does nothing unless the node has a ledger. It runs before this start is counted.
func (d *Data) StartStorageCheck() error {
	l := d.ledger.Load()
	if l == nil {
		return nil
	}
	self := ledger.Process{Store: d.StoreID, Start: d.Dir.Identity().Starts + 1, Boot: d.Machine.Clocks().Read().Boot}
	d.sealStorage(&self)
	if err := l.Open(self); err != nil {
		return errLedger(err)
	}
	c := &storageCheck{d: d, host: d.host.Load(), ledger: l}
	d.Session.Amend = c.amend
	d.storageCalls.Go(func() { l.Check(d.Life.Running()) })
	d.Life.Go(func() { l.KeepSyncing(d.Life.Running()) })
	d.Life.Go(func() { d.keepSealed(l, self.Seal) })
	d.Life.Go(func() { c.keepReporting(d.Life.InCluster()) })
	d.Life.Go(func() { c.keepWaiving(d.Life.InCluster()) })
	return nil
}

func errLedger(cause error) error {
	return fault.DataDir("cannot keep the ledger of the storage: %w: check free space and access", cause)
}

// tracksWrites is false for a program with its own copy hooks, which may have data outside the DB.
func (c *storageCheck) tracksWrites() bool { return !c.d.Hooks.HasPlainHooks() }

// amend adds the result of the check to a registration. It does not wait for a storage that hangs,
// because the node can still route requests.
func (c *storageCheck) amend(ctx context.Context, r *state.Register) error {
	select {
	case <-c.ledger.Attempted():
	case <-time.After(follower.StallTime):
	case <-ctx.Done():
		return ctx.Err()
	}
	blank := c.blankReplicas(ctx)
	if len(blank) > 0 {
		c.d.Log.Error("the storage is empty, but other replicas have items: if a partition stays without a primary, accept the data loss on one of their nodes")
	}
	behind := append(c.behindPeers(ctx, c.ledger.Positions()), blank...)
	faults, err := c.ledger.ReportFaults()
	if err != nil {
		return errLedger(err)
	}
	if len(faults) > 0 {
		c.logOnce.Do(func() { c.d.Log.Error(describeFaults(faults)) })
	}
	suspect := append(slices.Sorted(maps.Keys(faults)), c.ledger.Unproven()...)
	r.Storage = &state.StorageReport{TracksWrites: c.tracksWrites(), Suspect: suspect, Behind: behind}
	return nil
}

// hasSuspects reports whether a replica has failed its check, or is unproven.
func (c *storageCheck) hasSuspects() bool { return len(c.ledger.Faults())+len(c.ledger.Unproven()) > 0 }

// keepReporting updates the report in the map, until the context ends or nothing can change any more.
func (c *storageCheck) keepReporting(ctx context.Context) {
	for sleep.For(ctx, wait.MaxRetry) == nil {
		m := c.d.Map()
		if m == nil || !c.d.Joined(m) {
			continue
		}
		isFinal := !c.hasSuspects()
		update := state.ReportStorage{
			Session: state.Session{Node: c.d.ID, Incarnation: m.Node(c.d.ID).Incarnation},
			Report:  state.StorageReport{TracksWrites: c.tracksWrites(), Cleared: c.ledger.Cleared()},
		}
		if update.Changes(m) {
			_, _ = c.d.Proposer.Propose(ctx, update) // the map shows the outcome
		} else if isFinal {
			return
		}
	}
}

// StorageWarnings names the replicas on this node that have failed their check, until they are being
// rebuilt. It also names the file of lost writes, until an operator removes it.
func (d *Data) StorageWarnings() (warnings []string) {
	if host := d.host.Load(); host != nil {
		warnings = host.Salvage.Warnings()
	}
	l := d.ledger.Load()
	if l == nil || !d.HoldsLease() {
		return warnings
	}
	if faults := l.Faults(); len(faults) > 0 {
		warnings = append(warnings, describeFaults(faults))
	}
	if waiting := d.waitingUnproven(l); len(waiting) > 0 {
		warnings = append(warnings, "the replicas of "+state.ListSome(waiting)+" on this node may be older than the others, and wait for an intact one: "+
			"start the other nodes, or accept the data loss")
	}
	if waived := l.Waived(); len(waived) > 0 {
		warnings = append(warnings, "data loss: all replicas of "+state.ListSome(waived)+" have lost items, and continue with the rest: "+
			"check the application's databases, or set VolatileStore if they are in memory")
	}
	return warnings
}

// waitingUnproven returns the IDs of the unproven replicas whose partitions have no source for them.
func (d *Data) waitingUnproven(l *ledger.Ledger) []string {
	m := d.Map()
	return slices.DeleteFunc(l.Unproven(), func(partitionID string) bool {
		p, err := state.PartitionByID(m, partitionID)
		return err != nil || topology.LiveInSync(m, p) > 0
	})
}

func describeFaults(faults map[string]error) string {
	partitionIDs := slices.Sorted(maps.Keys(faults))
	return fmt.Sprintf("the replicas of %s on this node have failed their check (%v), and are rebuilt from other nodes: "+
		"if no complete replica is left, restore the application's database and restart this node, or accept the data loss",
		state.ListSome(partitionIDs), faults[partitionIDs[0]])
}
