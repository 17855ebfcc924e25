// Package txn executes requests whose keys are in several partitions, with two-phase commit. The
// section "Transactions" of kvstore/DESIGN.md has the rules and their reasons.
//
// The package uses no clock, I/O or goroutines, so the simulator runs the same code as the server.
// Each primary has a [Table] for its epoch, and runs every request and every [Step] like this:
//
//	latch the keys --> Table.Enter --> evaluate --> Table.Effects --> append --> Table.Appended
//	                        |                       \------ under the lock of the log ------/
//	                        \--> false: release the latches, wait, and try again
//
// It then waits for the commit or checks its lease, as package execute says, and answers with
// [Step.Answer]. [Table.Coordinate], [Table.Read] and [Table.Recover] send the steps through a [Cluster].
// The [Waitlist] of a node makes groups of the transactions that want the same keys.
package txn
