package resp

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// admit is the admission of a single command that has arrived. Only a heavy write waits here: see [admitRequests].
func (c *client) admit(a args) {
	if sizeOf(a) >= admission.Heavy {
		admitRequests(c, message.Request{Commands: []args{a}})
	}
}

// admitRequests makes heavy writes wait for the node's window, before their timeout begins. The slot lasts
// until the responses are encoded, or the connection waits for its client or for memory.
func admitRequests(c *client, requests ...message.Request) {
	opts := &c.server.opts
	if opts.AdmitWrites == nil {
		return
	}
	c.memory.reservation.LeaveWindow()
	began := time.Now()
	c.memory.reservation.HoldSlot(opts.AdmitWrites(c.caller.Context, c.caller.Task, requests...))
	// A client that closes earlier, as "nc -N" does after sending, still expects its writes to run.
	if task.PeerClosedAfter(c.conn.raw, began.Add(opts.Timeout)) {
		abandonRequests(c)
	}
}

// abandonRequests ends the connection of a client that has given up, without executing its requests. The
// client may already be retrying them on another connection.
func abandonRequests(c *client) {
	ended, cancel := context.WithCancel(c.caller.Context)
	cancel()
	c.caller.Context = ended //nolint:fatcontext // the connection ends after this command
	c.out.broken = true
}
