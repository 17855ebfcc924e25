// Package sim runs complete clusters in simulated time, to find bugs in the
// replication protocol. The nodes run the same code as the server: the protocol
// of package partition, and the writes and reads of package execute, with the commands below them. The
// simulator has its own control plane, leases, storage and pages of scans.
//
// Each request runs on a coroutine that stands for a goroutine of the server.
// The type env is its [execute.Env]. It delays the request wherever a scheduler
// could: in a read of a key, before the append, before the check of the lease.
// disk.go has the disk of a node. Two other packages have the order of events ([schedule]), and what
// clients may see ([model]).
//
// The network loses, repeats, delays, reorders and cuts off messages. Disks
// lose some or all of the data that was not fsynced. Nodes crash, pause, stay
// away and return with an empty disk. The control plane has sessions and
// leases. Clocks run at different rates and start at different times.
//
// Meanwhile, clients read, write, compare and set, count, append, expire
// values, write batches and repeat requests. Many reads go to any node. One seed determines the whole
// schedule, so that the same seed replays it exactly.
//
// A run fails in each of these cases:
//   - Replicas disagree about a committed entry.
//   - Two nodes serve the same epoch.
//   - An acknowledged write is missing at the end.
//   - The healed cluster does not serve, or its replicas are not equal.
//   - The history of a group of keys is not linearizable, or cannot be decided.
//
// # Transactions
//
// With [Options.Partitions], several such partitions share one timeline, and
// their primaries run package txn. Steps are lost, delayed and repeated, also in
// whole sequences. Ticks come at any rate, and faults lie in wait for each phase
// of each step. In some runs every primary believes in its lease, which must not
// harm any write. Other runs have no faults and many clients, to show that every
// request gets its turn.
//
// Clients transfer amounts, read and write several keys, repeat requests, reserve
// keys, scan, send pipelines, and take backups. Their requests form groups, which some leave early.
// In some runs, requests are large ones, each of whose writes is staged as a piece.
// The checks from [Serializability] on belong to these runs.
package sim
