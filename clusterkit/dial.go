package clusterkit

import (
	"context"
	"fmt"
	"net"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
)

// An address does not identify a node: when a node is down, another node, another cluster or any
// other server can get its port. So each new connection first asks which node it has reached.
// A connection never changes its process, so the answer holds for all requests on it.

func (ck *ClusterKit) nameplate() httpapi.Nameplate {
	own := httpapi.Nameplate{ClusterUUID: ck.clusterUUID()}
	own.Node.RaftID = ck.serverID()
	return own
}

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
	if address == ck.self.Load().IP || len(nodesAt(ck.Map(), address)) == 0 {
		return anyNode{ck}.DialContext(ctx, network, address)
	}
	return ck.dialNode(ctx, network, address, ck.opts.ExternalHTTP)
}

// DialNode is like [ClusterKit.DialContext], but connects only to the [Node.IP] of a node in the
// map. It returns an error if anything else answers there: another node, another cluster, or a
// server that is no node. The check costs one request on each new connection, for which the
// other node must serve GET /health/detailed of [ClusterKit.Handler].
func (ck *ClusterKit) DialNode(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.dialNode(ctx, network, address, false)
}

// dialNode connects to the node that has the address in the map. acceptNameless also accepts a
// server that names no node.
func (ck *ClusterKit) dialNode(ctx context.Context, network, address string, acceptNameless bool) (net.Conn, error) {
	m := ck.Map()
	expected := nodesAt(m, address)
	if len(expected) == 0 {
		return nil, fmt.Errorf("no node of this cluster has the address %s", address)
	}
	if len(expected) > 1 && expected[0].Alive && !acceptNameless {
		return nil, fmt.Errorf("both %s and %s have the address %s, until the session of one expires", expected[0].ID, expected[1].ID, address)
	}
	ck.callsHTTP.Store(true)
	conn, err := anyNode{ck}.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	check := func(conn net.Conn) (reusable bool, err error) {
		found, reusable, err := httpapi.Identify(ctx, conn, address)
		if err == nil && (found.Node.RaftID != "" || !acceptNameless) {
			err = found.Check(m.ClusterUUID, expected)
		}
		if err != nil {
			return false, fmt.Errorf("%s at %s: %w", expected[0].ID, address, err)
		}
		return reusable, nil
	}
	reusable, err := check(conn)
	if reusable {
		return conn, nil
	}
	_ = conn.Close()
	if err != nil {
		return nil, err
	}

	// A node that stops closes each connection after one request, so the next one stays unchecked.
	// It is the node's if the node still has the port afterwards.
	conn, err = anyNode{ck}.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	probe, err := anyNode{ck}.DialContext(ctx, network, address)
	if err == nil {
		_, err = check(probe)
		_ = probe.Close()
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// nodesAt returns the nodes with this HTTP address. A node that is up hides those that are down,
// because it has taken their port. The map may be nil.
func nodesAt(m *Map, address string) []Node {
	if m == nil {
		return nil
	}
	var up, down []Node
	for _, n := range m.Nodes {
		switch {
		case n.IP != address:
		case n.Alive:
			up = append(up, n)
		default:
			down = append(down, n)
		}
	}
	if len(up) > 0 {
		return up
	}
	return down
}
