package localcluster

import (
	"context"
	"os/exec"
	"time"

	"github.com/skshohagmiah/clusterkit/test/faults/inject"
)

// StartAhead is [Node.Start] for a process whose clock is ahead, or behind if by is negative.
func (n *Node) StartAhead(ctx context.Context, by time.Duration) error {
	return n.start(ctx, func(cmd *exec.Cmd) (err error) {
		wrappers := 0
		for _, arg := range cmd.Args {
			if arg == "--" { // each program in Place.Enter ends its arguments so
				wrappers++
			}
		}
		n.clock, err = inject.StartWithClock(cmd, wrappers, by)
		return err
	})
}

// Jump moves the clock of the running process forward, or back if by is negative.
func (n *Node) Jump(by time.Duration) (err error) {
	pid := n.PID()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.clock == nil {
		if n.clock, err = inject.OpenClock(pid); err != nil {
			return err
		}
	}
	return n.clock.Set(n.clock.Offset() + by)
}
