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
// A node has one [Client]. [AskAll] and [AskPrimaries] call many nodes at once. Package upgrade
// switches a connection to another protocol, and package multiplex carries many calls on one.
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
package peer
