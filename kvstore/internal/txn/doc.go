// Package txn executes requests whose keys are in several partitions, with two-phase commit. The
// section "Transactions" of kvstore/DESIGN.md has the rules and their reasons.
//
// # One transaction
//
// One partition is the [Home] of a transaction. Its primary is the coordinator, and the
// other partitions are the participants. Take "RENAME a b", with a in partition 2 and b in
// partition 5, which is the home:
//
//  1. [Lock]: partition 2 stores an [Intent], which locks a, and answers with the value of a.
//  2. [Decide]: partition 5 runs the command, and appends one log entry. This has the new value of
//     b, and a [decision] that says "delete a". Its commit is the commit of the transaction.
//  3. [Finish]: partition 2 deletes a and the intent.
//
// Each of the three is a [Step]. [Table.Coordinate] sends them through a [Cluster]. [Table.Read]
// executes a transaction that only reads, without locks. [Table.Recover] completes the transactions
// of a coordinator that has failed. The [Waitlist] of a node joins transactions that want the same
// keys into one [Group], so that they share these steps.
//
// A large request is a transaction even if its keys are in one partition. It has two more steps, because
// its writes may not fit into one log entry: see large.go.
//
// In this package, a lock is always an intent, and has nothing to do with the locks that the store
// offers to applications. A latch is the mutex of a key in the memory of its primary, which a
// request holds only while it is evaluated and appended. An epoch is the term of one primary of a
// partition.
//
// # How a primary uses the package
//
// The package uses no clock, I/O or goroutines, so the simulator runs the same code as the server.
// Each primary has a [Table] for its epoch, and runs every step like this:
//
//	latch the keys --> Table.Enter --> evaluate --> Table.Effects --> append --> Table.Appended
//	                        |                       \----- under the mutex of the log ------/
//	                        \--> false: release the latches, wait, and try again
//
// It then waits for the commit or checks its lease, as execution.go of package command says, and answers with
// [Step.Answer]. A request with keys in only one partition needs no steps. But it passes
// [Table.Enter] too, and so waits while a transaction has locked its keys.
package txn
