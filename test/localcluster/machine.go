package localcluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/faults/inject"
)

// diskBytes is the size of a node's own disk. It has room for the node's log, its
// reserve, the data of a test and a copy of them.
const diskBytes = 3 << 29

// Lacks returns why this machine cannot give nodes what the options ask for, or "" if it can.
func (o Options) Lacks(ctx context.Context) string {
	why := ""
	if o.Namespaces {
		why = cable.Lacks(ctx)
	}
	if why == "" && o.OwnDisks {
		why = inject.LacksForDisks(ctx)
	}
	if why == "" && o.DelayableDisks {
		why = inject.LacksForFileFaults()
	}
	return why
}

// place returns where node i runs. It creates the node's disk, namespace and delayer.
func (c *Cluster) place(ctx context.Context, i int, n *Node) (place Place, err error) {
	o := c.options
	if o.Place != nil {
		if place, err = o.Place(n.ID); err != nil {
			return place, err
		}
	}
	if len(o.Zones) > 0 {
		place.Env = append(slices.Clip(place.Env), "ZONE="+o.Zones[i%len(o.Zones)])
	}
	if o.OwnDisks {
		images := inject.ImageDir(o.Dir, int64(o.Nodes+1)*diskBytes)
		if n.Disk, err = inject.NewDisk(ctx, filepath.Join(o.Dir, n.ID), images, diskBytes); err != nil {
			return place, err
		}
		place.DataDir = filepath.Join(n.Disk.Dir, "data")
	}
	if o.Namespaces {
		var enter []string
		if place.Host, enter, err = c.Network.Attach(ctx, n.ID); err != nil {
			return place, err
		}
		place.Enter = append(enter, place.Enter...)
	}
	if o.DelayableDisks {
		if n.Delayer, err = inject.NewDelayer(); err != nil {
			return place, err
		}
		place.Enter = slices.Concat(place.Enter, n.Delayer.Enter())
	}
	return place, nil
}

// CutPower kills nodes, and discards the data on their own disks that was not synced.
func (c *Cluster) CutPower(ctx context.Context, ids ...string) error {
	// Pause the nodes first, so that they cannot notice the failure of their
	// disks. After a real power cut they could not either.
	if err := c.Each(ids, c.Pause); err != nil {
		return err
	}
	failed := c.Each(ids, func(i int) error { return c.Nodes()[i].Disk.Fail() })
	killed := c.Each(ids, func(i int) error { return c.Kill9(ctx, i) })
	if err := errors.Join(failed, killed); err != nil {
		return err
	}
	return c.Each(ids, func(i int) error { return c.Remount(ctx, i) })
}

// Remount repairs the own disk of node i after a failure. It keeps the data that was synced.
func (c *Cluster) Remount(ctx context.Context, i int) error {
	d := c.Nodes()[i].Disk
	if err := d.Unmount(ctx); err != nil {
		return err
	}
	return d.Mount(ctx)
}

// Shape changes the links between two groups of nodes, in both directions.
func (c *Cluster) Shape(s cable.Shape, group, others []*Node) error {
	var errs []error
	for _, a := range group {
		for _, b := range others {
			if a != b {
				errs = append(errs, c.Network.Shape(a.ID, b.ID, s), c.Network.Shape(b.ID, a.ID, s))
			}
		}
	}
	return errors.Join(errs...)
}

// Isolate cuts node i off from the other nodes and from this machine. It needs namespaces or containers.
func (c *Cluster) Isolate(i int) error {
	n := c.Nodes()[i]
	if n.container != nil {
		return n.container.disconnect()
	}
	thisMachine := &Node{ID: cable.Host}
	return c.Shape(cable.Shape{Cut: true}, []*Node{n}, append(c.Members(), thisMachine))
}

// Unite ends the isolation of node i. In namespaces, it restores all other links too.
func (c *Cluster) Unite(i int) error {
	n := c.Nodes()[i]
	if n.container != nil {
		return n.container.connect(n.ID)
	}
	c.Network.Mend()
	return nil
}

// removeMachines removes the containers or namespaces of the nodes, which must have ended.
func (c *Cluster) removeMachines() error {
	if c.project != nil {
		return c.project.remove()
	}
	if c.Network == nil {
		return nil
	}
	if err := c.Network.Close(); err != nil {
		return fmt.Errorf("remove the network: %w", err)
	}
	return nil
}
