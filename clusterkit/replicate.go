package clusterkit

import (
	"context"

	"github.com/skshohagmiah/clusterkit/db/appdata"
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
	return ck.data.Replicate(ctx, partition, ck.Self(), func(ctx context.Context, node *Node, version appdata.Version) error {
		return write(ctx, node, Version(version))
	})
}
