package transcripts

import (
	"fmt"
	"slices"
)

// packet is a message in flight between two nodes, or from a node to Raft.
type packet struct {
	from, to string
	text     string
	// arrive handles the message at its receiver.
	arrive func()
	// fail is called instead if the message is lost.
	fail func()
}

// link is the connection between two endpoints, in both directions.
type link struct{ low, high string }

func linkBetween(a, b string) link { return link{min(a, b), max(a, b)} }

func (c *cluster) connected(a, b string) bool { return !c.disconnected[linkBetween(a, b)] }

// send prints a message, and puts it in flight unless its link is down.
func (c *cluster) send(from, to, text string, arrive func()) {
	c.sendRPC(from, to, text, arrive, func() {})
}

// sendRPC is like send for a request or a response, whose loss fails its RPC.
func (c *cluster) sendRPC(from, to, text string, arrive, fail func()) {
	if !c.connected(from, to) || c.crashed(to) {
		c.print(from+" -> "+to, "%s (lost)", text)
		fail()
		return
	}
	c.print(from+" -> "+to, "%s", text)
	c.inFlight = append(c.inFlight, packet{from, to, text, arrive, fail})
}

func (c *cluster) crashed(name string) bool { return name != raft && c.nodes[name].crashed }

// takePackets removes the matching messages from the network, and returns them.
func (c *cluster) takePackets(matches func(packet) bool) (taken []packet) {
	for _, p := range c.inFlight {
		if matches(p) {
			taken = append(taken, p)
		}
	}
	c.inFlight = slices.DeleteFunc(c.inFlight, matches)
	return taken
}

// losePackets drops the matching messages in flight.
func (c *cluster) losePackets(matches func(packet) bool) {
	for _, p := range c.takePackets(matches) {
		c.print(p.from+" -> "+p.to, "%s (lost in flight)", p.text)
		p.fail()
	}
}

// deliver passes each receiver in turn the messages that are in flight to it.
func (c *cluster) deliver(receivers []string) error {
	if err := c.checkEndpoints(receivers); err != nil {
		return err
	}
	for _, name := range receivers {
		for _, p := range c.takePackets(func(p packet) bool { return p.to == name }) {
			p.arrive()
		}
	}
	return nil
}

// disconnect takes down the links between the first endpoint and the others.
func (c *cluster) disconnect(names []string) error {
	if err := c.checkEndpoints(names); err != nil {
		return err
	}
	for _, peer := range names[1:] {
		c.disconnected[linkBetween(names[0], peer)] = true
	}
	c.losePackets(func(p packet) bool { return !c.connected(p.from, p.to) })
	return nil
}

// reconnect reverses disconnect.
func (c *cluster) reconnect(names []string) error {
	n, err := c.runningNode(names[0])
	if err != nil {
		return err
	}
	if err := c.checkEndpoints(names[1:]); err != nil {
		return err
	}
	for _, peer := range names[1:] {
		if c.connected(n.name, peer) {
			return fmt.Errorf("%s and %s are not disconnected", n.name, peer)
		}
		delete(c.disconnected, linkBetween(n.name, peer))
		if peer == raft {
			c.renewSession(n)
			continue
		}
		n.reconnected(c.nodes[peer])
		c.nodes[peer].reconnected(n)
	}
	return nil
}

// checkEndpoints returns an error unless each name is that of Raft or of a running node.
func (c *cluster) checkEndpoints(names []string) error {
	for _, name := range names {
		if name == raft {
			continue
		}
		if _, err := c.runningNode(name); err != nil {
			return err
		}
	}
	return nil
}
