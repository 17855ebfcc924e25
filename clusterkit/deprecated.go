package clusterkit

import "context"

// CopyAnewRequest is the former name of [RebuildReplicaRequest].
//
// Deprecated: Use [RebuildReplicaRequest].
type CopyAnewRequest = RebuildReplicaRequest

// CopyAnew is the former name of [ClusterKit.RebuildReplica].
//
// Deprecated: Use [ClusterKit.RebuildReplica].
func (ck *ClusterKit) CopyAnew(ctx context.Context, req CopyAnewRequest) error {
	return ck.RebuildReplica(ctx, req)
}
