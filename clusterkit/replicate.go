package clusterkit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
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
	return cmp.Or(cmp.Compare(v.Epoch, other.Epoch), cmp.Compare(v.Counter, other.Counter)) > 0
}

// Replicate makes one write on all copies of a partition that this node leads. It calls write for
// all replicas at once. If they succeed, it calls write for this node, so a reader here sees only
// what the replicas have. Each call must store the value durably with its version, unless that
// node already has a higher one.
//
// If Replicate returns nil, the write may be acknowledged: every present and future copy has it.
// The error is [ErrNotPrimary] if nothing was written. Any other error matches [ErrUnknown]. The
// write may then be on some copies, and can appear or disappear with a failover, so the client
// must repeat it.
//
// The context of write ends one second after the call of Replicate. A slower write fails, because
// it may have missed a copy that was started in the meantime.
func (ck *ClusterKit) Replicate(ctx context.Context, partition *Partition, write func(ctx context.Context, node *Node, version Version) error) error {
	deadline := time.Now().Add(hooks.RequestTime)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if !ck.IsPrimary(partition) {
		return ErrNotPrimary
	}

	// The argument may be older than the deadline allows, and lack a new replica.
	current := &ck.Map().Partitions[partition.Index]
	version := Version{Epoch: partition.Epoch, Counter: ck.writes.Add(1)}
	results := peer.AskAll(ctx, ck.GetReplicas(current), func(ctx context.Context, node *Node) (peer.None, error) {
		return peer.None{}, write(ctx, node, version)
	})
	for _, result := range results {
		if result.Err != nil {
			return failedWrite(result.Err, deadline)
		}
	}
	self := ck.Self()
	if err := write(ctx, &self, version); err != nil {
		return failedWrite(err, deadline)
	}

	if !ck.IsPrimary(partition) {
		return unknownWrite{errors.New("the primary has changed")}
	}
	if time.Now().After(deadline) {
		return unknownWrite{fmt.Errorf("it took more than %s", hooks.RequestTime)}
	}
	return nil
}

// failedWrite names the time limit if that has ended the write.
func failedWrite(err error, deadline time.Time) error {
	if !time.Now().Before(deadline) {
		err = fmt.Errorf("it took more than %s: %w", hooks.RequestTime, err)
	}
	return unknownWrite{err}
}

// unknownWrite is the error of a write that may be on some copies.
type unknownWrite struct{ cause error }

func (e unknownWrite) Error() string {
	return "the write may be on some copies only, so repeat it: " + e.cause.Error()
}

func (e unknownWrite) Unwrap() []error { return []error{ErrUnknown, e.cause} }
