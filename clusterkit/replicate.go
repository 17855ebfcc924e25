package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/internal/peer"
)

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
	if !ck.IsPrimary(partition) {
		return ErrNotPrimary
	}
	ctx = context.WithoutCancel(ctx)
	deadline := time.Now().Add(hooks.RequestTime)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	end, err := ck.sequencer.BeginWrite(ctx, partition.Index)
	if err != nil {
		return rejectedWrite{err}
	}
	defer end()

	// The argument may be older than the deadline allows, and lack a new replica.
	m := ck.Map()
	current := &m.Partitions[partition.Index]
	if err := state.CheckMinInSync(m, current); err != nil {
		return rejectedWrite{err}
	}
	if db := ck.db.Load(); db != nil {
		if err := db.PrepareReplicate(ctx, partition); err != nil {
			return rejectedWrite{err}
		}
	}
	version := Version(ck.sequencer.Next(partition.Epoch))
	writeOn := func(ctx context.Context, node *Node) (peer.None, error) {
		err := write(ctx, node, version)
		ck.recordWrite(current, node.ID, err)
		return peer.None{}, err
	}
	for _, result := range peer.AskAll(ctx, state.ReplicasOf(m, current), writeOn) {
		if result.Err != nil {
			return failedWrite(result.Err, deadline)
		}
	}
	self := ck.Self()
	if _, err := writeOn(ctx, &self); err != nil {
		return failedWrite(err, deadline)
	}

	if !ck.IsPrimary(partition) {
		return fault.UnknownWrite{Cause: errors.New("the primary has changed")}
	}
	if time.Now().After(deadline) {
		return fault.UnknownWrite{Cause: fmt.Errorf("it took more than %s", hooks.RequestTime)}
	}
	return nil
}

// recordWrite tells operators about the result of a write on one node.
func (ck *ClusterKit) recordWrite(p *Partition, nodeID string, err error) {
	if err == nil {
		ck.failures.Clear(p.Index, nodeID)
		return
	}
	member, _ := p.MemberOf(nodeID)
	ck.failures.Record(p, member, err)
}

// failedWrite names the time limit if that has ended the write.
func failedWrite(err error, deadline time.Time) error {
	if !time.Now().Before(deadline) {
		err = fmt.Errorf("it took more than %s: %w", hooks.RequestTime, err)
	}
	return fault.UnknownWrite{Cause: err}
}

// rejectedWrite is the error of a write that the primary has not begun.
type rejectedWrite struct{ cause error }

func (e rejectedWrite) Error() string { return "nothing was written: " + e.cause.Error() }

func (e rejectedWrite) Unwrap() []error { return []error{ErrNotPrimary, ErrUnavailable, e.cause} }
