package driver

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// CutPower kills nodes and discards the data on their disks that was not synced.
func (r *Real) CutPower(ctx context.Context, nodes ...string) error {
	return r.cluster.CutPower(ctx, nodes...)
}

// Fill fills the disk of a node, but leaves the given number of bytes free.
func (r *Real) Fill(node string, but int64) error {
	return r.on(node, func(n *localcluster.Node) error { return n.Disk.Fill(but) })
}

// Free frees the space that Fill has taken.
func (r *Real) Free(node string) error {
	return r.on(node, func(n *localcluster.Node) error { return n.Disk.Free() })
}

// endsWithin is how soon a node must notice that its disk has failed, and stop.
const endsWithin = 20 * time.Second

// Break makes the disk of a node fail, and waits until the node stops.
func (r *Real) Break(ctx context.Context, node string) error {
	if err := r.on(node, func(n *localcluster.Node) error { return n.Disk.Fail() }); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, endsWithin, tooSlow(endsWithin))
	defer cancel()
	if err := r.each(ctx, r.cluster.AwaitEnd, node); err != nil {
		return errors.Join(err, r.Kill(context.WithoutCancel(ctx), node))
	}
	return nil
}

// Repair makes the disk of a node work again.
func (r *Real) Repair(ctx context.Context, node string) error {
	return r.each(ctx, r.cluster.Remount, node)
}

// Delay delays each write and sync of a node's disk. It returns how many calls were delayed
// since the last Delay.
func (r *Real) Delay(node string, by time.Duration) (calls int64, err error) {
	err = r.on(node, func(n *localcluster.Node) error {
		calls = n.Delayer.Set(by)
		return nil
	})
	return calls, err
}

// Wipe removes the data of a node.
func (r *Real) Wipe(node string) error { return r.cluster.Each([]string{node}, r.cluster.Wipe) }

// Copy copies the data of a node, for Restore.
func (r *Real) Copy(node string) error { return r.cluster.Each([]string{node}, r.cluster.CopyData) }

// Restore replaces the data of a node by the copy that Copy has made.
func (r *Real) Restore(node string) error {
	return r.cluster.Each([]string{node}, r.cluster.RestoreData)
}

// Clone starts copies of running nodes, and returns an error unless they are refused.
func (r *Real) Clone(ctx context.Context, nodes ...string) error {
	return r.cluster.Clone(ctx, nodes...)
}
