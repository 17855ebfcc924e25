package data

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// WriteFunc stores one write on a node.
type WriteFunc = func(ctx context.Context, node *topology.Node, version appdata.Version) error

// Replicate is clusterkit.ClusterKit.Replicate.
func (d *Data) Replicate(ctx context.Context, partition *topology.Partition, self topology.Node, write WriteFunc) error {
	if !d.IsPrimary(partition) {
		return fault.ErrNotPrimary
	}
	ctx = context.WithoutCancel(ctx)
	deadline := time.Now().Add(state.RequestTime)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if err := d.resolveMinInSync(ctx); err != nil {
		return rejectedWrite{fmt.Errorf("cannot record MinInSync: %s", err.Error())} // the write has no unknown outcome
	}
	end, err := d.sequencer.BeginWrite(ctx, partition.Index)
	if err != nil {
		return rejectedWrite{err}
	}
	defer end()

	// The argument may be older than the deadline allows, and lack a new replica.
	m := d.Map()
	current := &m.Partitions[partition.Index]
	if err := state.CheckMinInSync(m, current); err != nil {
		return rejectedWrite{err}
	}
	if db := d.db.Load(); db != nil {
		if err := db.PrepareReplicate(ctx, partition); err != nil {
			return rejectedWrite{err}
		}
	}
	version := d.sequencer.Next(partition.Epoch)
	writeOn := func(ctx context.Context, node *topology.Node) (peer.None, error) {
		err := write(ctx, node, version)
		d.recordWrite(current, node.ID, err)
		return peer.None{}, err
	}
	for _, result := range peer.AskAll(ctx, state.ReplicasOf(m, current), writeOn) {
		if result.Err != nil {
			return failedWrite(result.Err, deadline)
		}
	}
	if _, err := writeOn(ctx, &self); err != nil {
		return failedWrite(err, deadline)
	}

	if !d.IsPrimary(partition) {
		return fault.UnknownWrite{Cause: errors.New("the primary has changed")}
	}
	if time.Now().After(deadline) {
		return fault.UnknownWrite{Cause: fmt.Errorf("it took more than %s", state.RequestTime)}
	}
	return nil
}

// recordWrite tells operators about the result of a write on one node.
func (d *Data) recordWrite(p *topology.Partition, nodeID string, err error) {
	if err == nil {
		d.Failures.Clear(p.Index, nodeID)
		return
	}
	member, _ := p.MemberOf(nodeID)
	d.Failures.Record(p, member, err)
}

// failedWrite names the time limit if that has ended the write.
func failedWrite(err error, deadline time.Time) error {
	if !time.Now().Before(deadline) {
		err = fmt.Errorf("it took more than %s: %w", state.RequestTime, err)
	}
	return fault.UnknownWrite{Cause: err}
}

// rejectedWrite is the error of a write that the primary has not begun.
type rejectedWrite struct{ cause error }

func (e rejectedWrite) Error() string { return "nothing was written: " + e.cause.Error() }

func (e rejectedWrite) Unwrap() []error {
	return []error{fault.ErrNotPrimary, fault.ErrUnavailable, e.cause}
}
