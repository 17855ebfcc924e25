package localcluster

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/prometheus/procfs"
)

// companionCommand is the command line of a node's companion process, in every release.
const companionCommand = "clusterkit-companion"

// killWithCompanion kills a running node and its companion process, for the end of a cluster.
// With no node left to accept its report, the companion would retry for three seconds, at addresses
// that may belong to the next cluster by then.
func (n *Node) killWithCompanion() error {
	companion := companionOf(n.PID())
	p := n.expectEnd()
	p.Signal(syscall.SIGKILL) // first, or the node would start another companion
	if companion != nil {
		_ = companion.Kill() // it may have ended by itself
		_ = companion.Release()
	}
	ctx, cancel := context.WithTimeout(context.Background(), endsWithin)
	defer cancel()
	if err := p.Wait(ctx); err != nil {
		return fmt.Errorf("kill %s: %w", n.ID, err)
	}
	return nil
}

// companionOf returns the companion of the node with a process ID. It returns nil if there is none,
// or if this system has no /proc.
func companionOf(node int) *os.Process {
	all, _ := procfs.AllProcs()
	for _, p := range all {
		if stat, err := p.Stat(); err != nil || stat.PPID != node {
			continue
		}
		if command, _ := p.CmdLine(); slices.Equal(command, []string{companionCommand}) {
			companion, _ := os.FindProcess(p.PID) // it never fails on Unix
			return companion
		}
	}
	return nil
}
