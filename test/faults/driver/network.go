package driver

import (
	"net/netip"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// Shape drops, delays or reorders packets on the links.
func (r *Real) Shape(s cable.Shape, links ...nemesis.Link) error {
	for _, l := range links {
		if err := r.cluster.Network.Shape(l.From, l.To, s); err != nil {
			return err
		}
	}
	return nil
}

// ClosePorts drops the packets to the HTTP and Raft ports of a node, also those of clients.
func (r *Real) ClosePorts(node string) error {
	return r.on(node, func(n *localcluster.Node) error {
		ports := []uint16{netip.MustParseAddrPort(n.HTTPAddr).Port(), netip.MustParseAddrPort(n.RaftAddr).Port()}
		var inward []nemesis.Link
		for _, from := range append(r.Nodes(), cable.Host) {
			if from != node {
				inward = append(inward, nemesis.Link{From: from, To: node})
			}
		}
		return r.Shape(cable.Shape{ClosedPorts: ports}, inward...)
	})
}

// Mend ends the effects of Shape and ClosePorts.
func (r *Real) Mend() int64 { return r.cluster.Network.Mend() }

// Isolate cuts a node off from the other nodes and from this machine.
func (r *Real) Isolate(node string) error { return r.cluster.Each([]string{node}, r.cluster.Isolate) }

// Unite ends the isolation.
func (r *Real) Unite(node string) error { return r.cluster.Each([]string{node}, r.cluster.Unite) }
