package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// SharedPath is the route of a [SharedServer]. Only nodes of the cluster may be admitted to it.
const SharedPath = "/internal/calls"

var sharedProtocol = httpkit.Upgrade{Name: "clusterkit-calls/1", Method: http.MethodPost, Path: SharedPath}

// WaitOptions are for a call that waits. The zero value is for any other call.
type WaitOptions struct {
	// Deferred lets the call wait for the next message to the node. It is also sent as soon as
	// another call gets a successful answer.
	Deferred bool
	// Withdrawn is closed when the caller no longer needs the answer. The handler's context then
	// ends. Unlike the end of the caller's context, this does not end the call. So the caller still
	// learns of an answer that was on its way, and can undo it.
	Withdrawn <-chan struct{}
	// DefersWithdrawal, if set, is asked at that moment whether the message may be deferred.
	DefersWithdrawal func() bool
	// OnAcknowledged is called after the handler has called [Acknowledge]. It must not block.
	OnAcknowledged func()
}

// sendShared is like [Endpoint.sendHTTP] for the lane [Shared].
func (e *Endpoint[Q, A]) sendShared(ctx context.Context, c *Client, addr string, question Q, o WaitOptions) (*Response, error) {
	body, err := e.Question.Encode(question)
	if err != nil {
		return nil, &NotExecuted{err}
	}
	limited, cancel := e.withTimeout(ctx)
	defer cancel()
	conn, err := c.shared.connTo(limited, addr)
	if errors.Is(err, errUnsupported) {
		return e.sendHTTP(ctx, c.lanes[Long], c.cluster(), addr, question)
	}
	if err != nil {
		return nil, &NotExecuted{err}
	}
	answer, sent, err := conn.call(limited, e.Path, body, o)
	switch {
	case err != nil && sent:
		return nil, e.unanswered(err)
	case err != nil:
		return nil, &NotExecuted{err}
	}
	return &Response{
		Status: answer.status,
		Length: int64(len(answer.body)),
		body:   io.NopCloser(bytes.NewReader(answer.body)),
		cancel: cancel,
	}, nil
}
