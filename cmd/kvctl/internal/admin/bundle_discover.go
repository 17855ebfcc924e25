package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// codeNoMap is the error code of a node that has no cluster map. The node has admitted the request.
const codeNoMap api.Code = "no_cluster"

// pathHealth names the node that responds, and needs no admin role.
const pathHealth = "/health"

// bundledNode is a member of the cluster.
type bundledNode = client.Node

// cluster is what the endpoints have reported.
type cluster struct {
	// endpoints have admitted the user as an administrator. Those with the best view come first.
	endpoints []endpoint
	// failed has the errors of the other endpoints, by address.
	failed map[string]error
	nodes  []bundledNode
	// noMap is the reason if nodes has only the nodes at the endpoints.
	noMap error
}

// endpoint is an address of --endpoints, with the view of the node there.
type endpoint struct {
	addr   string
	nodeID string
	view   clusterView
	// noMap is the reason if view is empty.
	noMap error
}

// clusterView is the response to GET /cluster.
type clusterView struct {
	Version uint64         `json:"version"`
	Leader  string         `json:"leader"`
	Config  map[string]any `json:"config"`
	Nodes   []bundledNode  `json:"nodes"`
}

func (c *cluster) addrs() (addrs []string) {
	for _, e := range c.endpoints {
		addrs = append(addrs, e.addr)
	}
	return addrs
}

// node returns the member with this ID. If the map lacks it, only its ID is set.
func (c *cluster) node(id string) (n bundledNode, known bool) {
	if i := slices.IndexFunc(c.nodes, func(n bundledNode) bool { return n.ID == id }); i >= 0 {
		return c.nodes[i], true
	}
	return bundledNode{ID: id}, false
}

// probeTimeout is how long a node may take to show that it responds.
func (c *collector) probeTimeout() time.Duration { return c.Timeout / 4 }

// discover asks all endpoints concurrently. It needs no quorum, because each responds from its own map.
func (c *collector) discover(ctx context.Context) (*cluster, error) {
	if err := c.awaitAnyNode(ctx); err != nil {
		return nil, err
	}
	addrs := c.Admin.Endpoints()
	endpoints := make([]endpoint, len(addrs))
	errs := make([]error, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() { endpoints[i], errs[i] = c.inspect(ctx, addr) })
	}
	asking.Wait()

	found := &cluster{failed: map[string]error{}}
	for i, addr := range addrs {
		if errs[i] != nil {
			found.failed[addr] = errs[i]
		} else {
			found.endpoints = append(found.endpoints, endpoints[i])
		}
	}
	if len(found.endpoints) == 0 {
		return nil, notAdmitted(errs)
	}
	slices.SortStableFunc(found.endpoints, compareViews)
	found.nodes = found.endpoints[0].view.Nodes
	found.noMap = found.endpoints[0].noMap
	for _, e := range found.endpoints {
		if n, known := found.node(e.nodeID); !known {
			found.nodes = append(found.nodes, n)
		}
	}
	return found, nil
}

// awaitAnyNode retries like other commands, and so fails with the same errors if no node responds.
func (c *collector) awaitAnyNode(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	c.Admin.SkipSilent(ctx)
	_, err := c.Admin.Call(ctx, http.MethodGet, pathHealth, nil, nil)
	return err
}

// inspect returns an error unless the node at addr responds, and admits the user as an administrator.
func (c *collector) inspect(ctx context.Context, addr string) (endpoint, error) {
	ctx, cancel := context.WithTimeout(ctx, c.probeTimeout())
	defer cancel()
	e := endpoint{addr: addr}
	var err error
	if e.nodeID, err = c.ping(ctx, addr, pathHealth); err != nil {
		return e, explainTimeout(err, c.probeTimeout())
	}
	// Only an administrator may read the metadata.
	_, err = c.metadata(ctx, addr, migration.OverrideKey)
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Code == codeNoMap {
		err = nil
	}
	if err != nil {
		return e, explainTimeout(err, c.probeTimeout())
	}
	_, e.noMap = c.Admin.Ask(ctx, addr, http.MethodGet, "/cluster", nil, &e.view)
	return e, nil
}

// compareViews puts an endpoint that knows a leader first, and then the one with the newer map.
func compareViews(a, b endpoint) int {
	hasLeader := a.view.Leader != ""
	switch {
	case hasLeader == (b.view.Leader != ""):
		return cmp.Compare(b.view.Version, a.view.Version)
	case hasLeader:
		return -1
	default:
		return 1
	}
}

// notAdmitted returns the error for a cluster in which each endpoint has failed.
func notAdmitted(errs []error) error {
	if i := slices.IndexFunc(errs, session.Denied); i >= 0 {
		return fmt.Errorf("a debug bundle needs administrator permission: %w", errs[i])
	}
	return api.Errorf(api.CodeUnavailable, "no node has confirmed the administrator permission that a debug bundle needs: %v", errors.Join(errs...))
}
