package localcluster

import (
	"context"
	"os/exec"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/wallclock"
)

// StartAhead is [Node.Start] for a process whose clock is ahead, or behind if by is negative.
func (n *Node) StartAhead(ctx context.Context, by time.Duration) (clock *wallclock.Clock, err error) {
	err = n.start(ctx, func(cmd *exec.Cmd) (err error) {
		wrappers := 0
		for _, arg := range cmd.Args {
			if arg == "--" { // each program in Place.Enter ends its arguments so
				wrappers++
			}
		}
		clock, err = wallclock.Start(cmd, wrappers, by)
		return err
	})
	return clock, err
}
