// Package admission decides when a client's request may use a node's memory. A node has one [Controller] for
// all its APIs. Each HTTP request and each connection has a [Reservation], which takes four steps:
//
//  1. Grow the input as it arrives: [Reservation.TryInput], or else [Reservation.AwaitInput].
//  2. Execute: [Reservation.Replies] counts what a small request reads, and a heavy write enters the [Window].
//     A large request calls [Reservation.AwaitLarge].
//  3. Hold the response until the client has read it: [Reservation.HoldResponse].
//  4. [Reservation.Release].
//
// A plain SET or GET takes no lock here, because small amounts are free: see [FreeBytes].
//
// # Order of acquisition
//
// Invariant: a request waits for one of these only while it holds none of the later ones.
//
//  1. the pool, which has the memory of large requests (pool.go)
//  2. a turn, which lets a large HTTP request decode and encode its JSON
//  3. the write window (window.go)
//  4. a slot for forwarding, and then one for executing (semaphore.go)
//  5. latches
//
// Only the pool is held while the node waits for a client. Everything else rejects a request instead of
// making it wait: a [Quota], because its claims grow under latches, and [Partitions] and [Buffers], because
// a binary connection carries other requests too.
//
// # Eviction
//
// A client is evicted only if memory is short, the node is waiting for it to send or to read, and it is
// further behind than the others that hold this memory (pace.go).
package admission
