package server

import (
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
)

// observation times one request. This node reports the request of a client. For that of another node, it only
// explains the time to that node, which knows the client.
type observation struct {
	ofClient clients.Request
	forNode  trace.Helper
	explains bool
}

// begin starts the clock, and returns the trace for the request's task. That may be nil.
func (o *observation) begin(c *client, r *binaryconn.Incoming) *trace.Request {
	switch {
	case c.observed != nil:
		o.ofClient.Begin(c.observed, c.sender)
		return &o.ofClient.Trace
	case r.ExplainAfter > 0:
		o.explains = true
		o.forNode.Start(r.ExplainAfter)
		return &o.forNode.Request
	default:
		return nil
	}
}

// explain sends another node the waits of its request, if that was slow or costly.
func (o *observation) explain(r *binaryconn.Incoming) {
	if !o.explains {
		return
	}
	if _, waits := o.forNode.Explain(); waits != nil {
		r.Explain(waits)
	}
}

// restart makes the next explanation cover only the time from now on.
func (o *observation) restart(r *binaryconn.Incoming) {
	if o.explains {
		o.forNode = trace.Helper{}
		o.forNode.Start(r.ExplainAfter)
	}
}

// end reports the request of a client, after its response.
func (o *observation) end(r *binaryconn.Incoming, err error) {
	o.ofClient.Transferred(r.Size, r.ResponseSize)
	o.ofClient.End("unknown", err)
}
