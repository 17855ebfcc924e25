// Package execute executes requests on a replica: any request on the primary, and reads of clean keys on
// every in-sync replica. The primary has one procedure:
//
//  1. Latch the keys: take short locks in memory, so that no other request evaluates them now.
//  2. Wait for intents, the locks that transactions across partitions hold on keys.
//  3. Evaluate the commands. That gives their replies, and their effects: the writes to make.
//  4. Append the effects to the log as one entry, and release the latches.
//  5. Await the commit, when every in-sync replica has the entry on its disk.
//  6. If the request only read, check the lease, which proves that this node is still the primary.
//
// Reads, writes, the deletion of expired values and the steps of transactions all take it. Start at
// [Attempt.Begin]. A plain SET continues in wait.go, evaluate.go, request.go and append.go. It needs
// nothing of step.go (transactions), large.go (waits for large requests) or settle.go (scans).
//
// # Reads of clean keys
//
// Any in-sync replica of a partition can serve a linearizable read without an RPC.
//
// No write is committed before all in-sync replicas have it in their logs. So a replica knows of every
// write that a client may have seen, although it may not know yet that the write is committed. A key with
// such a write is dirty on that replica, and so is a key that a transaction has locked. Every other key is
// clean: the replica's value is the current one. The two terms are those of CRAQ.
//
// For example, a follower has "a is 1" committed, and "a is 2" only in its log. It serves GET b by itself.
// For GET a it cannot tell whether the primary has acknowledged the 2, so the read goes there.
//
// [DirtyKeys] tracks the dirty keys of one replica, and [Reader.Read] is the read procedure.
//
// # The environment
//
// The package has no clock, I/O or goroutine of its own. It reaches them through an [Env] or a [ReadEnv],
// so the server (package replica) and the simulator (package sim) run the same code.
package execute
