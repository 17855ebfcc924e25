package protocol

// DefaultMinInSync is the first version whose map records whether the MinInSync of a library
// application follows the default.
const DefaultMinInSync = 7

// EvacuatingNodes is the first version in which a stopping node can have its last replicas copied
// although its store is not volatile.
const EvacuatingNodes = 7

// ForwardedHeader marks the request of a client that ClusterKit.Forward has passed on. It arrives with
// the certificate of a node, and must not get that node's permissions.
const ForwardedHeader = "Clusterkit-Forwarded"
