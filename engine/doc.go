// Package engine keeps the partitions of an application on several nodes: one log
// for each node, one protocol, and one way to copy a partition. The key-value store
// is built on it. clusterkit decides which nodes hold which partitions.
//
// An entry passes through these files:
//
//  1. route.go finds the primary of the partition.
//  2. replica.go appends the entry by the rules in package partition.
//  3. commitlog.go writes it to the local log in package wal, while package
//     replication sends it to the in-sync replicas, which take it in receive.go.
//  4. When all of them have it on disk, replica.go passes it to the application,
//     which implements the interfaces in storage.go.
//
// Package copies copies a partition to another node, starting from [Node.Migrate].
// copies.go connects that package to the node.
// space.go, degraded.go and verify.go do the same for diskspace, slowdisk and the comparisons of repair.
//
// After a failover, reconcile.go passes the new map to package partition, which
// recovers the partition. replica.go then publishes that this node serves it.
package engine
