package peer

import (
	"context"
	"net/http"
	"time"
)

// ClusterHeader names the cluster of the node that calls.
const ClusterHeader = "Clusterkit-Cluster"

// DefaultMaxBytes limits a question or an answer whose endpoint sets no limit.
const DefaultMaxBytes = 4 << 10

// Endpoint describes a route on which a node answers a question Q with an answer A. Only Method
// and Path are required. An Endpoint does not change after its declaration, and what it puts on
// the wire must not change between releases.
type Endpoint[Q, A any] struct {
	Method string
	// Path is the path of the route. If URL is set, it may have the wildcards of [http.ServeMux].
	Path string

	// Question and Answer are the encodings of the two bodies.
	Question Encoding[Q]
	Answer   Encoding[A]
	// URL returns the path and the query, for a question that travels in them. ParseURL is its
	// inverse for [Endpoint.Serve], which calls it only if there is no Question encoding.
	URL      func(Q) string
	ParseURL func(*http.Request) (Q, error)
	// Header adds headers to a call. The context has the deadline of the call.
	Header func(context.Context, http.Header)
	// Accept, if set, is sent with a call as the header of that name.
	Accept string
	// ContentType is sent with an answer that succeeds.
	ContentType string
	// EmptyStatus is the status of a success if there is no Answer encoding. Default: 200.
	EmptyStatus int

	// DecodeError converts a refusal into the error of the call. Default: the refusal itself.
	DecodeError func(*Refusal) error
	// EncodeError answers with an error. Default: its text, with the status of the [Refusal] that
	// it wraps, or else 503.
	EncodeError func(http.ResponseWriter, error)

	// MaxQuestionBytes and MaxAnswerBytes limit the bodies. Default: [DefaultMaxBytes].
	MaxQuestionBytes int64
	MaxAnswerBytes   int64
	// Timeout limits a call on both nodes, in addition to its context. Default: none.
	Timeout time.Duration
	// LongAnswer lets the answer take longer than Timeout, as long as more of it arrives within each
	// Timeout. It is for answers of many megabytes. It has no effect on the lane [Shared].
	LongAnswer bool
	// Lane selects the connections. Default: [Short].
	Lane Lane
	// ReadOnly says that the route changes no data, or is idempotent. A call without an answer is then
	// [NotExecuted]. The method GET implies it.
	ReadOnly bool
}

// Pattern returns the pattern of the route for an [http.ServeMux].
func (e *Endpoint[Q, A]) Pattern() string { return e.Method + " " + e.Path }

// withTimeout returns a context that ends after the timeout of the endpoint, if it has one.
func (e *Endpoint[Q, A]) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if e.Timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, e.Timeout)
}
