package clusterkit

import (
	"context"
	"net"
	"net/http"
)

// DialContext connects to another node over [Options.Network], with TLS if there is a
// [Options.Token]. Applications use it for their own requests between nodes:
//
//	client := &http.Client{Transport: &http.Transport{DialContext: ck.DialContext}}
//
// The URLs begin with http:// in both cases.
//
// If the address is the [Node.IP] of another node, DialContext checks like [ClusterKit.DialNode]
// that this node answers. With ExternalHTTP, it also accepts a server that hides the routes of
// [ClusterKit.Handler], and so names no node.
func (ck *ClusterKit) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.dialer.DialContext(ctx, network, address)
}

// DialNode is like [ClusterKit.DialContext], but connects only to the [Node.IP] of a node in the
// map. It returns an error if anything else answers there: another node, another cluster, or a
// server that is no node. The check costs one request on each new connection, for which the
// other node must serve GET /health/detailed of [ClusterKit.Handler].
func (ck *ClusterKit) DialNode(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.dialer.DialNode(ctx, network, address, false)
}

// Forward sends the request to the primary of the partition, and the answer back. The handler there
// sees the request as if the client had sent it: a handler that begins with
//
//	if !ck.IsPrimary(partition) {
//		ck.Forward(w, r, partition)
//		return
//	}
//
// works on every node. If the primary changes meanwhile, the request goes to the next
// one, for up to five seconds; then the answer is 503, and nothing was executed. A
// request that may have been executed is never repeated: the answer is 502. That is also
// the answer if the primary does not begin its own within 30 seconds. Connections that
// change the protocol, such as WebSocket, work and end when this node stops.
//
// The request keeps the path that the client has sent, also below [http.StripPrefix]. To send
// another one, change r.URL and clear r.RequestURI. It never reaches the cluster API. The primary's
// response headers replace those that a middleware has already set on this node.
//
// The body can have up to 16 MiB. A handler of [ClusterKit.HandleFunc] may have read up to
// 1 MiB of it, and the primary still gets all of it. A handler that has read more, or that
// belongs to the application's own router, puts the bytes back:
//
//	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
//
// Otherwise the answer is 500, and nothing is sent. A URL-encoded form needs no such step.
// If the application sets r.Body to a reader of its own type, Forward cannot always tell
// that a part of it was read.
func (ck *ClusterKit) Forward(w http.ResponseWriter, r *http.Request, partition *Partition) {
	ck.forwarder.Forward(w, r, partition)
}
