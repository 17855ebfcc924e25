package transport

import (
	"context"
	"fmt"
	"net"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// An address does not identify a node: when a node is down, another node, another cluster or any
// other server can get its port. So each new connection first asks which node it has reached.
// A connection never changes its process, so the answer holds for all requests on it.

// Nameplate returns the answer of this node.
func (d *Dialer) Nameplate() httpapi.Nameplate {
	own := httpapi.Nameplate{ClusterUUID: d.ClusterUUID()}
	own.Node.RaftID = d.ServerID()
	return own
}

// DialContext is clusterkit.ClusterKit.DialContext. It checks the node if the map has its address.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if address == d.Configured().IP || len(nodesAt(d.Map(), address)) == 0 {
		return d.DialAny(ctx, network, address)
	}
	return d.DialNode(ctx, network, address, d.ExternalHTTP)
}

// CallsHTTP reports whether the application has connected to the HTTP port of another node.
func (d *Dialer) CallsHTTP() bool { return d.callsHTTP.Load() }

// DialNode connects to the node that has the address in the map. acceptNameless also accepts a
// server that names no node.
func (d *Dialer) DialNode(ctx context.Context, network, address string, acceptNameless bool) (net.Conn, error) {
	m := d.Map()
	expected := nodesAt(m, address)
	if len(expected) == 0 {
		return nil, fmt.Errorf("no node of this cluster has the address %s", address)
	}
	if len(expected) > 1 && expected[0].Alive && !acceptNameless {
		return nil, fmt.Errorf("both %s and %s have the address %s, until the session of one expires", expected[0].ID, expected[1].ID, address)
	}
	d.callsHTTP.Store(true)
	conn, err := d.DialAny(ctx, network, address)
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
	conn, err = d.DialAny(ctx, network, address)
	if err != nil {
		return nil, err
	}
	probe, err := d.DialAny(ctx, network, address)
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
func nodesAt(m *topology.Map, address string) []topology.Node {
	if m == nil {
		return nil
	}
	var up, down []topology.Node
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
