// Package copies copies partitions between nodes. It carries out the decisions of package
// migration, and reaches the rest of the engine only through the interfaces in node.go
// and storage.go.
//
// A partition is copied in these steps:
//
//  1. The control plane calls [Manager.Migrate] on the target (migrations.go).
//  2. If the primary's log does not reach back far enough, the replica asks for a snapshot.
//     copy.go waits for disk space (space.go) and for admission (slots.go).
//  3. copy.go fetches the snapshot through snapshot_client.go and writes it to the storage.
//  4. On the source, snapshot_server.go serves the snapshot, which snapshot_leases.go
//     keeps open. Package migration limits the rate on both nodes.
//  5. The replica receives the primary's log, within the credits that backlog.go grants.
package copies
