package peer

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// surveyTimeout is how long a survey waits for the report of a node.
const surveyTimeout = time.Second

// ErrDown is the result of a node that a survey does not reach.
var ErrDown = errors.New("the node is down")

// Survey is a request that a node sends to all nodes, to report on the whole cluster.
type Survey[Q, A any] struct {
	Endpoint *Endpoint[Q, A]
	// Local responds for this node.
	Local func(context.Context, Q) (A, error)
	// IsFrom, if set, reports whether a node has sent the response. If not, another process has taken
	// its address, and its result is [ErrDown].
	IsFrom func(A, *topology.Node) bool
}

// Surveyor is the node that runs a survey.
type Surveyor struct {
	ID         string
	HoldsLease bool
	Client     *Client
	// Recover, if set, is deferred for each node. It turns a panic into the error of that node.
	Recover func(fail func(error))
}

// Register adds the route on which other nodes send the request.
func (s Survey[Q, A]) Register(mux *http.ServeMux) {
	mux.Handle(s.Endpoint.Pattern(), s.Endpoint.Serve(s.Local))
}

// Run is like [AskAll], but waits only briefly. It needs no quorum. It skips dead nodes, unless this
// node holds no lease: its map may then be outdated.
func (s Survey[Q, A]) Run(ctx context.Context, self Surveyor, nodes []topology.Node, request Q) []Result[A] {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	return AskAll(ctx, nodes, func(ctx context.Context, n *topology.Node) (none A, err error) {
		if self.Recover != nil {
			defer self.Recover(func(panicked error) { err = panicked })
		}
		if n.ID == self.ID {
			return s.Local(ctx, request)
		}
		if !n.Alive && self.HoldsLease {
			return none, ErrDown
		}
		response, err := s.Endpoint.Call(ctx, self.Client, n.IP, request)
		if err == nil && s.IsFrom != nil && !s.IsFrom(response, n) {
			return none, ErrDown
		}
		return response, err
	})
}

// SilentPrimary returns the reason why a survey has no report from the primary of a partition.
func SilentPrimary(m *topology.Map, p *topology.Partition) string {
	n := m.Node(p.Primary)
	switch {
	case n == nil:
		return "it has no primary: " + p.Reason
	case !n.Alive:
		return "its primary " + n.ID + " is down"
	default:
		return "its primary " + n.ID + " is not responding"
	}
}
