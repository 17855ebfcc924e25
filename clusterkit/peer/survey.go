package peer

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// surveyTimeout is how long a survey waits for the report of a node.
const surveyTimeout = time.Second

// ErrDown is the result of a node that a survey does not reach.
var ErrDown = errors.New("the node is down")

// Survey is like [AskAll] for the nodes of a map, but waits only briefly. It skips dead nodes,
// unless the node self, which asks, holds no lease: its map may then be outdated.
func Survey[A any](ctx context.Context, self string, holdsLease bool, m *topology.Map, ask func(context.Context, *topology.Node) (A, error)) []Result[A] {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	return AskAll(ctx, m.Nodes, func(ctx context.Context, n *topology.Node) (A, error) {
		if !n.Alive && holdsLease && n.ID != self {
			var none A
			return none, ErrDown
		}
		return ask(ctx, n)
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
