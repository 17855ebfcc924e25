package protocol

// DiskUsage is the first version whose map has the disk usage of the nodes, and the replicas that
// the leader has diverted from nodes without room.
const DiskUsage = 6
