package resp

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// A node accepts clients before it has the cluster map. Their commands wait for the map as they
// wait for a primary.

// pollInterval is how often a waiting command checks whether it can start.
const pollInterval = 10 * time.Millisecond

const errNoMap = refusal("CLUSTERDOWN this node has no cluster map yet: retry, or use another node")

// executeWithMap executes a command, after it has waited for the first map if it needs one. The wait
// counts toward the timeout of the command.
func (c *client) executeWithMap(a args) {
	if c.server.hasMap() || !c.needsMap(a) {
		c.executeTracked(a)
		return
	}
	timeout := c.caller.Timeout
	defer func() { c.caller.Timeout = timeout }()
	deadline := time.Now().Add(timeout)
	c.await(deadline, c.server.hasMap)
	c.caller.Timeout = max(time.Until(deadline), pollInterval)
	c.executeTracked(a)
	c.settle()
}

// hasMap reports whether the node has a map by which it can answer.
func (s *Server) hasMap() bool {
	if s.opts.Starting != nil && s.opts.Starting() {
		return false
	}
	return s.opts.Map() != nil
}

// needsMap reports whether the answer to a command depends on the map. Health checks do not wait:
// PING, INFO and CLUSTER INFO.
func (c *client) needsMap(a args) bool {
	cmd := command.Find(c.server.commands, a[0])
	switch {
	case cmd == nil || c.check(cmd, a) != nil:
		return false
	case c.transaction != nil:
		return cmd.Name == "exec"
	case cmd.Name == "cluster":
		return !command.Is(a[1], "INFO") && !command.Is(a[1], "KEYSLOT")
	case cmd.Name == "select":
		return string(a[1]) != "0"
	default:
		return cmd.run == nil || cmd.lists() || cmd.Name == "watch" || cmd.Name == "wait" || cmd.traits&onChannels != 0
	}
}

// await lets other clients run until ready returns true, the deadline has passed, or the server stops.
func (c *client) await(deadline time.Time, ready func() bool) {
	for !ready() && time.Now().Before(deadline) && !c.conn.stopping.Load() {
		c.caller.Task.Sleep(time.Now().Add(pollInterval))
	}
}
