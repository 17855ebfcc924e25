// Package execute has the one procedure by which the primary of a partition executes a request:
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
// The package has no clock, I/O or goroutine of its own. It reaches them through an [Env], so the
// server (package replica) and the simulator (package sim) run the same code.
package execute
