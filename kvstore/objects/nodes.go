package objects

import (
	"context"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/program"
)

// nodes are the nodes on which an App is open. There are several only if the process simulates
// the machines of a cluster.
type nodes struct {
	mu sync.Mutex
	// open is replaced on each change, so a reader can keep it.
	open []*runtime
}

func (n *nodes) all() []*runtime {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.open
}

func (n *nodes) add(rt *runtime) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open = append(slices.Clone(n.open), rt)
}

func (n *nodes) remove(rt *runtime) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open = slices.DeleteFunc(slices.Clone(n.open), func(other *runtime) bool { return other == rt })
}

// admit reports whether a node of this world may be added. All nodes must be in one cluster,
// because a call can go through any of them.
func (n *nodes) admit(world machine.World) bool {
	open := n.all()
	return len(open) == 0 || world != nil && world == open[0].kit.Options().Machine.World()
}

// node returns the node that sends a request. That is the node on which the caller runs, if it
// is a handler or a method. Otherwise it is one that has contact with the cluster, if possible.
func (a *App) node(ctx context.Context) (*runtime, error) {
	if rt, ok := program.FromContext(ctx).(*runtime); ok && rt.app == a {
		return rt, nil
	}
	open := a.nodes.all()
	switch {
	case len(open) == 0 && a.opened.Load():
		return nil, api.Errorf(api.CodeUnavailable, "this node has stopped")
	case len(open) == 0:
		return nil, api.Errorf(api.CodeUnavailable, "the App is not open: call App.Open and Store.Start first, or in a test set kvtest.Config.Open")
	}
	for _, rt := range open[1:] {
		if rt.kit.HoldsLease() {
			return rt, nil
		}
	}
	return open[0], nil
}

// reach returns the node and the key for a request to an object.
func (a *App) reach(ctx context.Context, typ, id string) (*runtime, string, error) {
	rt, err := a.node(ctx)
	if err != nil {
		return nil, "", err
	}
	key, err := objectKey(typ, id)
	return rt, key, err
}
