// Package clusterkit coordinates the nodes of a cluster. It tells the application which
// node owns a key, which node is the primary, and when data has to be copied or may be
// deleted. The application stores the data itself. Given three functions of that storage, [NewDB]
// replicates its writes, and moves partitions between the nodes.
//
// A cluster has a fixed number of partitions, and a hash function maps each key to one
// of them. Each partition has a primary, replicas and an in-sync set. The in-sync set
// contains the copies that hold every acknowledged write, and only these can become the
// primary. All of this is in the [Map], which the nodes agree on through Raft. Every
// node has the newest map that it knows as an immutable value, so a lookup takes no
// lock.
//
//	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
//		NodeID:    "node-1",
//		HTTPAddr:  ":8080",
//		RaftAddr:  "127.0.0.1:9001",
//		JoinAddr:  "localhost:8080,localhost:8081,localhost:8082", // all nodes
//		Bootstrap: true, // on one node; it creates a cluster only if none of them has one
//		DataDir:   "./data",
//	})
//	if err != nil {
//		return err
//	}
//	if err := ck.Start(); err != nil {
//		return err
//	}
//	defer ck.Stop()
//	if err := ck.Ready(ctx); err != nil { // the other nodes may start much later
//		return err
//	}
//
//	partition, err := ck.GetPartition("user:123")
//	if err == nil && ck.IsPrimary(partition) {
//		// store it here and send it to ck.GetReplicas(partition)
//	}
//
// A node can act as a primary only while it holds a lease, which it renews several
// times per second. [ClusterKit.IsPrimary] is therefore true on at most one node at any
// moment, even if a node learns late that it was replaced. DESIGN.md in this directory
// explains the guarantees and the design.
//
// All methods of [ClusterKit] may be called concurrently, and also from hooks. Package
// clustertest runs whole clusters inside the tests of an application.
package clusterkit
