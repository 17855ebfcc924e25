// Package route takes a request to the primary of its keys, on this node or on another one. It
// repeats the request for as long as that is safe, which carries it through a failover.
//
// Read call.go first: [Router.Do] is the way of every request. forward.go sends it to another node,
// and transactions.go coordinates one whose keys are in several partitions. The other files are
// variants of Do, and a first reading can skip them.
package route
