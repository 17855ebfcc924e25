// Package peer is the one way in which a node calls another node.
//
// The package that owns a route declares it once, as an [Endpoint]. Both sides use that value:
//
//	var counts = peer.Endpoint[countQuestion, int]{
//		Method:   http.MethodPost,
//		Path:     "/internal/count",
//		Question: peer.JSON[countQuestion](),
//		Answer:   peer.JSON[int](),
//		Timeout:  time.Second,
//	}
//
//	mux.Handle(counts.Pattern(), counts.Serve(count))      // the node that answers
//	n, err := counts.Call(ctx, client, node.IP, question) // the node that asks
//
// A node has one [Client] for the nodes of its map. [AskAll], [AskPrimaries] and [Survey] call many
// nodes at once.
//
// # Outcomes
//
// A call is sent once. Its error is one of these:
//
//   - [NotExecuted]: the other node has changed nothing, so the call can be repeated.
//   - [ErrOutcomeUnknown]: the call was sent, and no usable answer came back.
//   - [Refusal]: the other node has answered with an error. The route defines what that means.
//
// # Identity
//
// An address does not identify a node, because another process can take the port of a node that
// is down. The dial function of the client guards against that: ClusterKit.DialNode checks the
// cluster and the node once for each connection. A connection never changes its process, so the
// check holds for all calls on it, and no route needs its own.
//
// Each call also names its cluster in [ClusterHeader]. Some routes demand that, see [SameCluster].
//
// # The shared connection
//
// A call is an HTTP/1.1 request, and holds a connection until it ends. In the lane [Shared], all calls
// to a node travel as frames on one connection instead, to the same handlers. It begins as an HTTP
// request for [SharedPath], so it has the port, the TLS and the checks of the other calls.
//
// With it, 1,000 waiting calls need one connection instead of 1,000, and a DB write takes half the CPU
// time: 160 µs, against 290 µs over HTTP/1.1 and 370 µs over the HTTP/2 of net/http. Those are medians
// for 64 writers and three nodes in one process, with an in-memory storage and no TLS.
//
// Each side writes twice a second, and closes the connection after five seconds of silence. That ends
// all calls on both sides. So a node that hangs or loses its power leaves no call behind.
//
// On a quiet node, waking up for a message costs more than the work that the message asks for. So a
// message that is not urgent is deferred: it leaves with the next urgent one, or with the next
// heartbeat. Messages always keep their order.
package peer
