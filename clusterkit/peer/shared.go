package peer

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer/multiplex"
)

// sendShared is like [Endpoint.sendHTTP] for the lane [Shared].
func (e *Endpoint[Q, A]) sendShared(ctx context.Context, c *Client, addr string, question Q, o multiplex.Options) (*Response, error) {
	body, err := e.Question.Encode(question)
	if err != nil {
		return nil, &NotExecuted{err}
	}
	limited, cancel := e.withTimeout(ctx)
	defer cancel()
	answer, sent, err := c.shared.Call(limited, addr, e.Path, body, o)
	switch {
	case errors.Is(err, multiplex.ErrUnsupported):
		return e.sendHTTP(ctx, c.lanes[Long], c.cluster(), addr, question)
	case err != nil && sent:
		return nil, e.unanswered(err)
	case err != nil:
		return nil, &NotExecuted{err}
	}
	return &Response{
		Status: answer.Status,
		Length: int64(len(answer.Body)),
		body:   io.NopCloser(bytes.NewReader(answer.Body)),
		cancel: cancel,
	}, nil
}
