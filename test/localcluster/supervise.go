package localcluster

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// maxRestarts is how often Supervise starts a node before it gives up.
const maxRestarts = 3

// Supervise repeats attempt until it returns nil or ctx ends. Like a service manager,
// it starts node i whenever that is not running. The context of an attempt ends with
// the node's process. Supervise returns how often the node ended by itself.
func (c *Cluster) Supervise(ctx context.Context, i int, attempt func(context.Context) error) (ends int, err error) {
	n := c.Nodes()[i]
	for {
		if died := n.died(); died != nil {
			if ends++; ends > maxRestarts {
				return ends, fmt.Errorf("restarts do not help: %w", died)
			}
			c.remember(ctx, n)
		}
		failure := n.whileRunning(ctx, attempt)
		if failure == nil {
			return ends, nil
		}
		select {
		case <-ctx.Done():
			return ends, errors.Join(err, failure)
		case <-time.After(pollInterval):
			err = failure
		}
	}
}

// whileRunning starts the node if necessary, and calls do with a context that ends
// with its process.
func (n *Node) whileRunning(ctx context.Context, do func(context.Context) error) error {
	if !n.Running() {
		if err := n.Start(ctx); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- do(ctx) }()
	select {
	case err := <-result:
		return err
	case <-n.current().done:
		cancel()
		return <-result
	}
}
