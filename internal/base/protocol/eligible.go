package protocol

// EligibleReplicas is the first version whose map lists the replicas that have left an in-sync set
// without missing a write, and in which a node reports single replicas that its storage has lost.
const EligibleReplicas = 6
