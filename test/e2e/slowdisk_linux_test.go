//go:build amd64 || arm64

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"slices"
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
	if why := filefault.Lacks(); why != "" {
		t.Skip(why)
	}
	d := &delayable{t: t, ctx: ctx, disks: map[string]*filefault.Delayer{}}
	var err error
	d.Cluster, err = localcluster.New(localcluster.Options{
		Binary: kvnode, Nodes: nodes, Dir: t.TempDir(), Env: env,
		Place: func(id string) (localcluster.Place, error) {
			disk, err := filefault.NewDelayer()
			if err != nil {
				return localcluster.Place{}, err
			}
			t.Cleanup(func() { must(t, "close the delayer", disk.Close()) })
			d.disks[id] = disk
			return localcluster.Place{Enter: disk.Enter()}, nil
		},
	})
	must(t, "cluster", err)
	t.Cleanup(func() {
		d.Close()
		harness.LogIfFailed(t, d.Cluster)
	})
	return d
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
func (d *delayable) versions() []uint64 { return partitionVersions(d.t, d.ctx, d.Cluster) }

func partitionVersions(t *testing.T, ctx context.Context, c *localcluster.Cluster) (versions []uint64) {
	var list struct{ Partitions []struct{ Version uint64 } }
	decode(t, harness.Request(t, ctx, http.MethodGet, "http://"+c.Endpoints()[0]+"/partitions", nil), &list)
	for _, p := range list.Partitions {
		versions = append(versions, p.Version)
	}
	if len(versions) == 0 || versions[0] == 0 {
		t.Fatalf("the partitions have the versions %v", versions)
	}
	return versions
}

// awaitAside waits until a node has no role left, and the status names it.
func (d *delayable) awaitAside(node string) *client.Status {
	d.t.Helper()
	return d.await(node+" has stepped aside", func(s *client.Status) bool {
		return s.Leader != node && inSyncSets(s, node) == 0 && calledSlow(s, node)
	})
}

// inSyncSets returns the number of in-sync sets that contain a node.
func inSyncSets(s *client.Status, node string) (sets int) {
	for _, p := range s.Partitions {
		if slices.ContainsFunc(p.InSync, func(m client.Member) bool { return m.Node == node }) {
			sets++
		}
	}
	return sets
}

// hasAllRoles reports whether a node leads a partition, and is in all in-sync sets.
func hasAllRoles(s *client.Status, node string) bool {
	return inSyncSets(s, node) == len(s.Partitions) && slices.ContainsFunc(s.Partitions, func(p client.Partition) bool { return p.Primary == node })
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
