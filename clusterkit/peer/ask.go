package peer

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Result is the answer of one node, or the reason why there is none.
type Result[A any] struct {
	Node   *topology.Node
	Answer A
	Err    error
}

// AskAll calls ask for all nodes at once, and waits for all calls. The results are in the order of
// the nodes. ask decides what to do for this node, and for a node that is down.
func AskAll[A any](ctx context.Context, nodes []topology.Node, ask func(context.Context, *topology.Node) (A, error)) []Result[A] {
	results := make([]Result[A], len(nodes))
	var asking sync.WaitGroup
	for i := range nodes {
		asking.Go(func() {
			answer, err := ask(ctx, &nodes[i])
			results[i] = Result[A]{Node: &nodes[i], Answer: answer, Err: err}
		})
	}
	asking.Wait()
	return results
}

// Share is the part of some work that belongs to the partitions of one primary.
type Share[T any] struct {
	// Primary is never nil.
	Primary *topology.Node
	Items   []T
}

// ByPrimary groups items by the primaries of their partitions, and keeps their order. unled are
// the items whose partitions have no primary.
func ByPrimary[T any](m *topology.Map, items []T, partitionOf func(T) int) (shares []Share[T], unled []T) {
	shareOf := map[string]int{}
	for _, item := range items {
		id := m.Partitions[partitionOf(item)].Primary
		i, known := shareOf[id]
		if !known {
			primary := m.Node(id)
			if primary == nil {
				unled = append(unled, item)
				continue
			}
			i = len(shares)
			shareOf[id] = i
			shares = append(shares, Share[T]{Primary: primary})
		}
		shares[i].Items = append(shares[i].Items, item)
	}
	return shares, unled
}

// AskPrimaries is like [AskAll] for the shares of [ByPrimary].
func AskPrimaries[T, A any](ctx context.Context, shares []Share[T], ask func(context.Context, Share[T]) (A, error)) []Result[A] {
	results := make([]Result[A], len(shares))
	var asking sync.WaitGroup
	for i, share := range shares {
		asking.Go(func() {
			answer, err := ask(ctx, share)
			results[i] = Result[A]{Node: share.Primary, Answer: answer, Err: err}
		})
	}
	asking.Wait()
	return results
}
