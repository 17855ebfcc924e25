// Package resp serves the key-value store to Redis clients, in versions 2 and 3 of their
// protocol. There are 16384 slots for keys, and the primary of a partition serves its slots.
// A client that has asked for the slots gets MOVED, if it can follow it. For all others, the
// nodes forward the commands. Without a second port for cluster clients, the cluster appears as
// one shard: see [Layout].
//
// The store has stronger guarantees than Redis, which leads to these differences:
//
//   - Reads are linearizable, also those that a follower serves after READONLY.
//   - A transaction is executed as a whole or not at all. An error of one command
//     is the error of EXEC.
//   - If it is unknown whether a write was executed, the response is the error
//     UNKNOWN. Clients retry CLUSTERDOWN and MOVED automatically, so these errors
//     are only sent if nothing was executed.
//
// # Reading order
//
// Three files take a SET or a GET from the socket to the router and back:
//
//  1. client.go has the loop of a connection: execute what has arrived, flush, read again.
//  2. execute.go checks one command, admits it with admit.go, passes it to [route.Router.Do], and responds.
//  3. writer.go encodes the reply and writes it.
//
// On the way, auth.go checks the login, activity.go times and reports the command, and
// memory.go holds the connection's reservation. server.go accepts connections, and command.go lists the
// commands.
//
// # Optional features
//
// Everything else is a type that owns its state, and is nil until the connection uses it:
//
//	pipeline          pipeline.go      commands that arrive together
//	transaction       transaction.go   MULTI and EXEC
//	watcher           watch.go         WATCH
//	cacheTracker      tracking.go      client-side caching
//	publisher         publish.go       PUBLISH, also in transactions and scripts
//	subscriptions     subscribe.go     SUBSCRIBE
//	blocker           blocking.go      commands that wait, such as BLPOP
//	redirector        redirect.go      MOVED, for cluster clients
//	overflow          backpressure.go  a client that keeps sending and does not read
//
// writer.go enters backpressure.go when the socket is full.
//
// # Join points
//
// The loop reaches the features through these methods in features.go:
//
//	betweenCommands    sends pushes
//	beforeCommand      isolates a large command, waits for the first map, tracks keys
//	  onReject         aborts the transaction of an invalid command
//	  dispatch         decides the kind of the command, and takes all but the plain ones
//	  onResponse       queues the response, if it is part of a pipeline
//	  afterRequest     publishes the messages of the request
//	  beforeReply      tells client-side caching the outcome of a write
//	afterCommand       undoes beforeCommand
//	awaitMoreCommands  waits briefly for the rest of a long pipeline
//	beforeFlush        runs the pipeline, whose responses then pass afterRequest and beforeReply
package resp
