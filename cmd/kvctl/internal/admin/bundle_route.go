package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
)

// reportPath returns the path and the query for a report of a node. Any other node forwards the request.
// That also works behind a load balancer, and for nodes in containers.
func reportPath(n bundledNode, report diagnostic.Report) string {
	return diagnostic.Path + string(report) + "?" + url.Values{diagnostic.QueryNode: {n.ID}}.Encode()
}

// routesTo returns groups of addresses that may lead to a node, the preferred group first. The advertised
// address is for a node that only kvctl can reach.
func (c *collector) routesTo(n bundledNode) [][]string {
	var own, others, advertised []string
	for _, e := range c.cluster.endpoints {
		if e.nodeID == n.ID {
			own = append(own, e.addr)
		} else {
			others = append(others, e.addr)
		}
	}
	if n.IP != "" && c.cluster.failed[n.IP] == nil {
		advertised = []string{n.IP}
	}
	return [][]string{own, others, advertised}
}

// findRoute returns an address through which the node responds, or the first reason why it does not.
func (c *collector) findRoute(ctx context.Context, n bundledNode) (string, error) {
	failure := c.cluster.failed[n.IP]
	for _, group := range c.routesTo(n) {
		found, errs := c.race(ctx, n, group)
		if found != "" {
			return found, nil
		}
		failure = cmp.Or(failure, cmp.Or(errs...))
	}
	if failure == nil {
		failure = errors.New("it has no address")
	}
	if !n.Alive {
		return "", fmt.Errorf("the node is down: %w", failure)
	}
	return "", fmt.Errorf("the node is unreachable: %w", failure)
}

// race pings a node through all addresses concurrently. It returns the first that works, or else "" and all errors.
func (c *collector) race(ctx context.Context, n bundledNode, addrs []string) (string, []error) {
	ctx, cancel := context.WithTimeout(ctx, c.probeTimeout())
	defer cancel()
	var found string
	var first sync.Once
	var pinging sync.WaitGroup
	errs := make([]error, len(addrs))
	for i, addr := range addrs {
		pinging.Go(func() {
			id, err := c.ping(ctx, addr, reportPath(n, diagnostic.Ping))
			switch {
			case err != nil:
				errs[i] = explainTimeout(err, c.probeTimeout())
			case id != n.ID:
				errs[i] = fmt.Errorf("%s responds in its place at %s", id, addr)
			default:
				first.Do(func() { found = addr })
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
