package api

const (
	// HeaderCluster names the UUID of the cluster for which a request is meant, or [AnyCluster]. A node
	// of another cluster rejects the request with [CodeConflict] and [ReasonOtherCluster]. In both
	// cases, the same header of the response names the node's cluster.
	HeaderCluster = "Clusterkit-Cluster-Uuid"
	// AnyCluster is the value of [HeaderCluster] that only asks for the node's cluster.
	AnyCluster = "*"
)

// ReasonOtherCluster is the value of the detail "reason" if a request was not executed because it
// would have reached another cluster than the intended one.
const ReasonOtherCluster = "other_cluster"
