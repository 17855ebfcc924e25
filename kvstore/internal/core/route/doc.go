// Package route takes a request to the primary of its keys, on this node or on another one. It
// repeats the request for as long as that is safe, which carries it through a failover.
//
// The router has two entry points:
//
//	[Router.Do]     executes one request, and waits for its answer (call.go)
//	[Router.Place]  starts the next requests of a [Pipeline] (pipeline.go)
//
// Both make a [call], which finds the primary and makes attempts. For each attempt, [call.chooseWay]
// decides how the request runs, for example on another node or as a transaction. That is its [way].
// Read call.go and way.go first: [call.attempt] leads from there to the code of each way.
//
// Package batch has helpers that call these entry points, for example for commands that are too large
// for one request.
package route
