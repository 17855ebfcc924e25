package driver

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

var _ nemesis.ClockStarter = (*Processes)(nil)

// StartAhead starts a stopped node with a wrong clock.
func (p *Processes) StartAhead(ctx context.Context, node string, by time.Duration) error {
	return p.each([]string{node}, func(i int) error {
		n := p.cluster.Nodes()[i]
		clock, err := n.StartAhead(ctx, by)
		if err != nil {
			return err
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.clocks[n.PID()] = clock
		return nil
	})
}

// WriteExpiring writes keys that expire, and returns the function that checks them.
func (p *Processes) WriteExpiring(ctx context.Context) (func(context.Context) error, error) {
	connected := func(do func(*client.Client) error) error {
		c, err := client.New(client.Config{Endpoints: p.Endpoints(), Timeout: time.Minute})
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
