package clusterkit

import "github.com/skshohagmiah/clusterkit/clusterkit"

// CopyAnewRequest is the former name of [RebuildReplicaRequest].
//
// Deprecated: Use [RebuildReplicaRequest].
type CopyAnewRequest = clusterkit.RebuildReplicaRequest
