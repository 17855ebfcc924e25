package resp

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// A node accepts clients before it has the cluster map. Their commands wait for the map as they
// wait for a primary.

// pollInterval is how often a waiting command checks whether it can start.
const pollInterval = 10 * time.Millisecond

const errNoMap = refusal("CLUSTERDOWN this node has no cluster map yet: retry, or use another node")

// mapWait is the state of a command that has waited for the first map. The wait counts towards the
// timeout of that command, so it runs with a shorter one.
type mapWait struct {
	client       *client
	usualTimeout time.Duration
}

// awaitMap waits for the first map, and leaves the command the rest of its timeout.
func awaitMap(c *client) *mapWait {
	w := &mapWait{client: c, usualTimeout: c.caller.Timeout}
	deadline := time.Now().Add(w.usualTimeout)
	pollUntil(c, deadline, c.server.hasMap)
	c.caller.Timeout = max(time.Until(deadline), pollInterval)
	return w
}

// endCommand runs the command if it is still in the pipeline, and then restores the timeout.
func (w *mapWait) endCommand() {
	w.client.features.drainPipeline()
	w.client.caller.Timeout = w.usualTimeout
}

// hasMap reports whether the node has a map by which it can answer.
func (s *Server) hasMap() bool {
	if s.opts.Starting != nil && s.opts.Starting() {
		return false
	}
	return s.opts.Map() != nil
}

// needsMap reports whether the reply to a command depends on the map. Health checks do not wait:
// PING, INFO and CLUSTER INFO.
func needsMap(c *client, cmd *row, a args) bool {
	switch {
	case cmd == nil || c.check(cmd, a) != nil:
		return false
	case c.features.transaction != nil:
		return cmd.Name == "exec"
	case cmd.Name == "cluster":
		return !command.Is(a[1], "INFO") && !command.Is(a[1], "KEYSLOT")
	default:
		return cmd.run == nil || cmd.lists() || cmd.Name == "watch" || cmd.Name == "wait" || cmd.traits&onChannels != 0
	}
}

// pollUntil lets other clients run until ready returns true, the deadline has passed, or the server stops.
func pollUntil(c *client, deadline time.Time, ready func() bool) {
	for !ready() && time.Now().Before(deadline) && !c.conn.stopping.Load() {
		c.caller.Task.Sleep(time.Now().Add(pollInterval))
	}
}
