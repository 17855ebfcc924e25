package localcluster

import (
	"context"
	"os/exec"
	"time"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/wallclock"
)

// StartAhead is [Node.Start] for a process whose clock is ahead, or behind if by is negative.
func (n *Node) StartAhead(ctx context.Context, by time.Duration) (clock *wallclock.Clock, err error) {
	err = n.start(ctx, func(cmd *exec.Cmd) (err error) {
		wrappers := min(1, len(cmd.Args)-1) // only Place.Enter adds arguments
		clock, err = wallclock.Start(cmd, wrappers, by)
		return err
	})
	return clock, err
}
