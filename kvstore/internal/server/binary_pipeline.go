package server

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// runPipelined executes a request of a pipeline. It tells the sender as soon as the request has its
// position in the log, so that the next one can start before this one commits.
func (c *client) runPipelined(e *execution, r *binaryconn.Incoming) ([]message.Reply, error) {
	placed := route.PlaceOne(c.server.core.Router, &e.caller, r.Request)
	if !placed.Done() {
		e.explain(r)
		e.restart(r)
		r.Placed(placed.Size())
	}
	return placed.Wait()
}

// EndPipeline tells the router that no more pipelined requests follow for now.
func (c *client) EndPipeline(t *task.Task) {
	c.server.core.Router.EndPipeline(&route.Caller{Task: t})
}
