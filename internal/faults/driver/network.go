package driver

import (
	"context"
	"net/netip"

	"github.com/skshohagmiah/clusterkit/internal/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/internal/faults/wire"
)

// Cut drops every packet on the links.
func (p *Processes) Cut(links ...nemesis.Link) error { return p.shape(wire.Shape{Cut: true}, links) }

// Shape delays, loses or reorders packets on the links.
func (p *Processes) Shape(s nemesis.Shape, links ...nemesis.Link) error {
	return p.shape(wire.Shape{Delay: s.Delay, Loss: s.Loss, Reorder: s.Reorder}, links)
}

// Throttle limits each of the links to a rate in bytes per second.
func (p *Processes) Throttle(rate int, links ...nemesis.Link) error {
	return p.shape(wire.Shape{Rate: rate}, links)
}

func (p *Processes) shape(s wire.Shape, links []nemesis.Link) error {
	for _, l := range links {
		if err := p.network.Shape(l.From, l.To, s); err != nil {
			return err
		}
	}
	return nil
}

// ClosePorts drops the packets to the HTTP and Raft ports of a node, also those of clients.
func (p *Processes) ClosePorts(node string) error {
	i, err := p.cluster.Index(node)
	if err != nil {
		return err
	}
	n := p.cluster.Nodes()[i]
	var closed wire.Shape
	for _, address := range []string{n.HTTPAddr, n.RaftAddr} {
		parsed, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		closed.ClosedPorts = append(closed.ClosedPorts, parsed.Port())
	}
	var inward []nemesis.Link
	for _, link := range p.around(node) {
		if link.To == node {
			inward = append(inward, link)
		}
	}
	return p.shape(closed, inward)
}

// Isolate cuts a node off from the other nodes and from this machine.
func (p *Processes) Isolate(_ context.Context, node string) error {
	return p.shape(wire.Shape{Cut: true}, p.around(node))
}

// Unite ends the isolation.
func (p *Processes) Unite(context.Context, string) error {
	_, err := p.Mend()
	return err
}

// around returns all links of a node, including those to this machine.
func (p *Processes) around(node string) []nemesis.Link {
	links := []nemesis.Link{{From: node, To: wire.Host}, {From: wire.Host, To: node}}
	for _, n := range p.Nodes() {
		if n != node {
			links = append(links, nemesis.Link{From: node, To: n}, nemesis.Link{From: n, To: node})
		}
	}
	return links
}

// Mend ends the effects of Cut, Shape and Throttle.
func (p *Processes) Mend() (int64, error) { return p.network.Mend(), nil }

// NamespacesLack returns why nodes cannot have network namespaces, "" if they
// can.
func NamespacesLack(ctx context.Context) string { return wire.Lacks(ctx) }
