package bundle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/base/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// route is a way to get the reports of a node.
type route struct {
	addr string
	// direct is set if addr is the node itself. Otherwise each request names the node, and the node at addr
	// forwards it if necessary. That also works behind a load balancer, and for nodes in containers.
	direct bool
}

// path returns the path and the query for a report.
func (r route) path(n node, report diagnostic.Report) string {
	if public := report.PublicPath(); r.direct && public != "" {
		return public
	}
	return diagnostic.Path + string(report) + "?" + url.Values{diagnostic.QueryNode: {n.ID}}.Encode()
}

// mayAskForReports is false for an earlier release of a library application. It would pass the unknown
// path to the application's own routes.
func (c *collector) mayAskForReports(n node) bool {
	return n.Protocol >= protocol.DebugReports || !c.Admin.LibraryOnly()
}

// routesTo returns groups of routes to a node, the preferred group first. The direct routes are for
// endpoints of an earlier release, and for a node that only kvctl can reach.
func (c *collector) routesTo(n node) [][]route {
	var own, others, advertised, ownDirect []route
	for _, e := range c.cluster.endpoints {
		isOwn := e.nodeID == n.ID
		if isOwn {
			ownDirect = append(ownDirect, route{addr: e.addr, direct: true})
		}
		if atEndpoint, _ := c.cluster.node(e.nodeID); !c.mayAskForReports(atEndpoint) {
			continue
		}
		if isOwn {
			own = append(own, route{addr: e.addr})
		} else {
			others = append(others, route{addr: e.addr})
		}
	}
	if n.IP != "" && c.cluster.failed[n.IP] == nil {
		advertised = []route{{addr: n.IP, direct: true}}
	}
	return [][]route{own, others, advertised, ownDirect}
}

// findRoute returns a route on which the node responds, or the first reason why it does not.
func (c *collector) findRoute(ctx context.Context, n node) (route, error) {
	failure := c.cluster.failed[n.IP]
	for _, group := range c.routesTo(n) {
		found, errs := c.race(ctx, n, group)
		if found != nil {
			return *found, nil
		}
		for _, err := range errs {
			if failure == nil || errors.Is(failure, api.ErrNotFound) { // an earlier release says nothing about the node
				failure = err
			}
		}
	}
	if failure == nil {
		failure = errors.New("it has no address")
	}
	if !n.Alive {
		return route{}, fmt.Errorf("the node is down: %w", failure)
	}
	return route{}, fmt.Errorf("the node is unreachable: %w", failure)
}

// race pings a node on all routes concurrently. It returns the first route that works, or else nil and all errors.
func (c *collector) race(ctx context.Context, n node, routes []route) (*route, []error) {
	ctx, cancel := context.WithTimeout(ctx, c.probeTimeout())
	defer cancel()
	var found *route
	var first sync.Once
	var pinging sync.WaitGroup
	errs := make([]error, len(routes))
	for i, r := range routes {
		pinging.Go(func() {
			id, err := c.ping(ctx, r.addr, r.path(n, diagnostic.Ping))
			switch {
			case err != nil:
				errs[i] = explainTimeout(err, c.probeTimeout())
			case id != n.ID:
				errs[i] = fmt.Errorf("%s responds in its place at %s", id, r.addr)
			default:
				first.Do(func() { found = &r })
				cancel()
			}
		})
	}
	pinging.Wait()
	return found, errs
}

// ping returns the ID of the node that responds to a request for [diagnostic.Ping].
func (c *collector) ping(ctx context.Context, addr, path string) (nodeID string, err error) {
	body, err := c.Admin.Download(ctx, addr, path)
	if err != nil {
		return "", err
	}
	defer body.Close()
	const maxPingBytes = 4 << 10
	var response struct {
		NodeID string `json:"node_id"`
	}
	if err := json.NewDecoder(io.LimitReader(body, maxPingBytes)).Decode(&response); err != nil {
		return "", fmt.Errorf("%s does not respond like a node: %w", addr, err)
	}
	if response.NodeID == "" {
		return "", fmt.Errorf("%s does not respond like a node", addr)
	}
	return response.NodeID, nil
}
