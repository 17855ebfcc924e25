package driver

import (
	"context"
	"fmt"
	"slices"
)

// Upgrade is a rolling upgrade that advances by one node between two faults.
type Upgrade struct {
	driver *Real
	binary string
	// waiting has the IDs of the nodes that Step has not restarted yet.
	waiting []string
}

// BeginUpgrade prepares an upgrade of all nodes to another kvnode. Nodes that join run it from their start.
func (r *Real) BeginUpgrade(binary string) *Upgrade {
	r.cluster.InstallOnNew(binary)
	return &Upgrade{driver: r, binary: binary, waiting: r.Nodes()}
}

// Waiting returns the IDs of the nodes that may still run the old kvnode.
func (u *Upgrade) Waiting() []string {
	members := u.driver.Nodes()
	return slices.DeleteFunc(slices.Clone(u.waiting), func(id string) bool { return !slices.Contains(members, id) })
}

// Step restarts the next node with the new kvnode, and returns its ID, or "" if none is left. It also
// installs the new kvnode for the node after that, which a fault may then upgrade by a crash.
func (u *Upgrade) Step(ctx context.Context) (string, error) {
	waiting := u.Waiting()
	if len(waiting) == 0 {
		return "", nil
	}
	for _, id := range waiting[:min(2, len(waiting))] {
		i, err := u.driver.cluster.Index(id)
		if err != nil {
			return "", err
		}
		u.driver.cluster.Install(i, u.binary)
	}
	next := waiting[0]
	if err := u.driver.Stop(ctx, next); err != nil {
		return "", fmt.Errorf("stop %s for its upgrade: %w", next, err)
	}
	if err := u.driver.Start(ctx, next); err != nil {
		return "", fmt.Errorf("start %s after its upgrade: %w", next, err)
	}
	u.waiting = waiting[1:]
	return next, nil
}
