package driver

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// Jump moves the clock of a node by a duration.
func (r *Real) Jump(node string, by time.Duration) error {
	return r.on(node, func(n *localcluster.Node) error { return n.Jump(by) })
}

// StartAhead starts a stopped node with a wrong clock.
func (r *Real) StartAhead(ctx context.Context, node string, by time.Duration) error {
	return r.on(node, func(n *localcluster.Node) error { return n.StartAhead(ctx, by) })
}

// WriteExpiring writes keys that expire, and returns the function that checks them.
func (r *Real) WriteExpiring(ctx context.Context) (func(context.Context) error, error) {
	connected := func(do func(*client.Client) error) error {
		c, err := client.New(client.Config{Endpoints: r.Endpoints(), Timeout: time.Minute})
		if err != nil {
			return err
		}
		defer c.Close()
		return do(c)
	}
	var keys check.Expiring
	err := connected(func(c *client.Client) (err error) {
		keys, err = check.WriteExpiring(ctx, c, fmt.Sprintf("expiring-%d-", time.Now().UnixNano()))
		return err
	})
	return func(ctx context.Context) error {
		return connected(func(c *client.Client) error { return keys.Check(ctx, c) })
	}, err
}
