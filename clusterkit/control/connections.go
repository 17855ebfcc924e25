package control

import (
	"context"
	"net"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// DialContext connects to another node over [Options.Network], with TLS if there is an [Options.Token].
func (ck *Plane) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.dialer.DialContext(ctx, network, address)
}

// DialNode is like [Plane.DialContext], but connects only to the [topology.Node.IP] of a node in the
// map.
func (ck *Plane) DialNode(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.dialer.DialNode(ctx, network, address, false)
}

// Forward sends the request to the primary of the partition, and the answer back.
func (ck *Plane) Forward(w http.ResponseWriter, r *http.Request, partition *topology.Partition) {
	ck.forwarder.Forward(w, r, partition)
}
