package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// MaxBody limits a request and a response.
const MaxBody = 4 << 20

// ProposeTimeout limits a call whose context has no deadline.
const ProposeTimeout = 5 * time.Second

// ControlCall is an endpoint on the Raft port. It works without a map, and when the application
// serves the HTTP port.
type ControlCall[Q, A any] struct{ peer.Endpoint[Q, A] }

// NewControlCall declares the call with a path. It is a POST with JSON in both directions.
func NewControlCall[Q, A any](path string) *ControlCall[Q, A] {
	return &ControlCall[Q, A]{peer.Endpoint[Q, A]{
		Method:           http.MethodPost,
		Path:             path,
		Question:         BoundedJSON[Q](),
		Answer:           BoundedJSON[A](),
		ContentType:      "application/json",
		MaxQuestionBytes: MaxBody,
		MaxAnswerBytes:   MaxBody,
		Lane:             peer.Long, // a renewal must not wait for proposals
	}}
}

// BoundedJSON is like [peer.JSON], but rejects a list that would take too much memory.
func BoundedJSON[T any]() peer.Encoding[T] {
	encoding := peer.JSON[T]()
	decode := encoding.Decode
	encoding.Decode = func(body []byte) (none T, _ error) {
		if err := httpkit.CheckJSON(body); err != nil {
			return none, err
		}
		return decode(body)
	}
	return encoding
}

// Call sends the request to "serverID@host:port". The error matches [fault.ErrNoLeader] if that
// server was not reached, so that nothing was executed, and [fault.ErrUnknown] otherwise.
func (c *ControlCall[Q, A]) Call(ctx context.Context, client *Client, to string, request Q) (A, error) {
	response, err := c.Endpoint.Call(ctx, client.peers, urlHost(to), request)
	if err == nil {
		return response, nil
	}
	// The text of a url.Error contains the encoded host, which is not readable.
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	if errors.As(err, new(unreachableError)) {
		return response, fmt.Errorf("%w: %w", fault.ErrNoLeader, err)
	}
	return response, fmt.Errorf("%w: %s: %w", fault.ErrUnknown, to, err)
}

// ProcessCall returns the ID of a node's process.
var ProcessCall = NewControlCall[peer.None, string]("/process")

// ProcessAt returns the ID of the process that runs as the server at a Raft address.
func ProcessAt(ctx context.Context, client *Client, server, addr string) (process string, err error) {
	return ProcessCall.Call(ctx, client, PeerAddr(server, addr), peer.None{})
}
