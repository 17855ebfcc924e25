package resp

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// redirector is the state of a cluster client, which knows the slots. Such a client gets MOVED for
// the keys of other nodes, if it can reach them. For any other client, the router forwards the request.
type redirector struct {
	client *client
	// layout has the addresses at which the client reaches the nodes, for the map with mapVersion.
	layout     Layout
	mapVersion uint64
}

// markClusterClient records that a client knows the slots.
func markClusterClient(c *client) {
	if c.features.redirector == nil {
		c.features.redirector = &redirector{client: c}
	}
}

// followMap updates the layout if the map has changed. It also tells the router whether to redirect
// or to forward the commands for the keys of other nodes.
func (r *redirector) followMap() {
	c := r.client
	m := c.server.opts.Map()
	if m == nil || m.Version == r.mapVersion && r.mapVersion != 0 {
		return
	}
	r.layout = LayoutFor(m, c.server.opts.Node, c.arrival)
	r.mapVersion = m.Version
	c.caller.Elsewhere = route.Redirect
	if r.layout.Forwards {
		c.caller.Elsewhere = route.Forward
	}
}

// currentLayout returns the layout, or the zero value if r is nil.
func (r *redirector) currentLayout() Layout {
	if r == nil {
		return Layout{}
	}
	return r.layout
}

// asksEveryNode reports whether the client lists keys by asking each node for its own. For other clients,
// this node lists those of the whole cluster. r may be nil.
func (r *redirector) asksEveryNode() bool {
	return r != nil && r.client.arrival.ClusterPort && !r.layout.OneShard
}

// elsewhere returns an error if the client has to send commands for the key to another
// node. r may be nil.
func (r *redirector) elsewhere(key []byte) error {
	if r == nil {
		return nil
	}
	c := r.client
	m := c.server.opts.Map()
	if m == nil || c.caller.Elsewhere != route.Redirect {
		return nil
	}
	primary := c.server.opts.Primary(m, &m.Partitions[slotOf(key)*len(m.Partitions)/slots])
	if primary == nil || primary.ID == c.server.opts.Node {
		return nil
	}
	return refusal(c.wording(api.ErrNotPrimary.With("primary", primary.ID), key))
}

// readModeCommand implements READONLY and READWRITE. After READONLY, a follower serves the reads of a
// cluster client, and does not redirect them. They are as current as those of the primary.
func readModeCommand(c *client, a args) (reply, error) {
	c.caller.ReadsFollowers = command.Is(a[0], "readonly")
	markClusterClient(c) // only clients that know the slots send these commands
	return message.OK, nil
}
