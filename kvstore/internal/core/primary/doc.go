// Package primary has the one procedure by which the primary of a partition executes a request:
//
//  1. latch the keys
//  2. wait for the intents of transactions
//  3. evaluate the commands
//  4. append their effects to the log
//  5. await the commit
//  6. check the lease
//
// Reads, writes, expiry and the steps of transactions all take it. Start at [Attempt.Begin].
//
// The package has no clock, I/O or goroutine of its own. It reaches them through an [Env], so the
// server (package replica) and the simulator (package sim) run the same code.
package primary
