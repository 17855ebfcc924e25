// Package route takes a request to the primary of its keys, on this node or on another one. It
// retries for as long as that is safe, which carries the request through a failover.
//
// To follow a SET or a GET, read these files in order:
//
//	request.go  [Router.Do], and how a plain request runs on this node or is forwarded
//	parse.go    validation, and the partition of the keys
//	call.go     the retry loop, which finds the primary and makes attempts
//	read.go     reads that this node serves from its own replicas
//	forward.go  the RPC to a primary on another node
//
// Everything else is a type of its own that implements [work], and shares the retry loop. It joins the
// path of a request at one of these points:
//
//	[request.classify]      chooses the type, once: a transaction, a large request, and so on
//	[request.recoverFrom]   handles errors after which a request runs again in another form
//
// Pipelines have two entry points of their own, [Router.Place] and [Router.ReadHere]. batch.go has
// helpers above the router, for example to divide an MGET that exceeds the limits of one request.
package route
