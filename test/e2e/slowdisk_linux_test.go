//go:build amd64 || arm64

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/faults/filefault"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// delayable is a cluster whose disks a test can make slow.
type delayable struct {
	*localcluster.Cluster
	t     *testing.T
	ctx   context.Context
	disks map[string]*filefault.Delayer
}

// newDelayable prepares a cluster without starting it.
func newDelayable(t *testing.T, ctx context.Context, nodes int, env ...string) *delayable {
	t.Helper()
	c, disks := harness.NewSlowDisks(t, nodes, env...)
	return &delayable{Cluster: c, t: t, ctx: ctx, disks: disks}
}

func (d *delayable) start() *delayable {
	for _, n := range d.Nodes() {
		must(d.t, "start", n.Start(d.ctx))
	}
	must(d.t, "wait", d.WaitBalanced(d.ctx))
	return d
}

// await waits until the status of the cluster meets a condition, and returns it.
func (d *delayable) await(what string, reached func(*client.Status) bool) (s *client.Status) {
	d.t.Helper()
	await.True(d.t, what, func() bool {
		var err error
		s, err = d.Status(d.ctx)
		return err == nil && s.Leader != "" && reached(s)
	})
	return s
}

func (d *delayable) status() *client.Status {
	return d.await("the cluster has a leader", func(*client.Status) bool { return true })
}

// versions returns the version of each partition. It rises with each change of a role.
func (d *delayable) versions() []uint64 { return harness.PartitionVersions(d.t, d.ctx, d.Cluster) }

// awaitAside waits until a node has no role left, and the status names it.
func (d *delayable) awaitAside(node string) *client.Status {
	d.t.Helper()
	return d.await(node+" has stepped aside", func(s *client.Status) bool {
		return s.Leader != node && harness.InSyncSets(s, node) == 0 && calledSlow(s, node)
	})
}

func calledSlow(s *client.Status, node string) bool {
	for _, w := range s.Warnings {
		if w.Node == node && strings.Contains(w.Message, "the disk of "+node+" is slow") {
			return true
		}
	}
	return false
}

// writeEverywhere writes keys of several partitions.
func writeEverywhere(t *testing.T, ctx context.Context, c *client.Client) {
	t.Helper()
	for i := range 6 {
		await.True(t, "a write succeeds", func() bool {
			_, err := c.Set(ctx, fmt.Sprint("key-", i), []byte("x"))
			return err == nil
		})
	}
}
