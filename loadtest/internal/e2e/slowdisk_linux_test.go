//go:build amd64 || arm64

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/filefault"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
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
		logIfFailed(t, d.Cluster)
	})
	return d
}

func (d *delayable) start() *delayable {
	for _, n := range d.Nodes() {
		must(d.t, "start", n.Start(d.ctx))
	}
	must(d.t, "wait", d.WaitInSync(d.ctx))
	settle(d.t, d.ctx, d.Cluster)
	return d
}

// await waits until the status of the cluster meets a condition, and returns it.
func (d *delayable) await(what string, reached func(*client.Status) bool) (s *client.Status) {
	d.t.Helper()
	until(d.t, d.ctx, what, func() bool {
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
func (d *delayable) versions() (versions []uint64) {
	var list struct{ Partitions []struct{ Version uint64 } }
	decode(d.t, request(d.t, d.ctx, http.MethodGet, "http://"+d.Endpoints()[0]+"/partitions", nil), &list)
	for _, p := range list.Partitions {
		versions = append(versions, p.Version)
	}
	if len(versions) == 0 || versions[0] == 0 {
		d.t.Fatalf("the partitions have the versions %v", versions)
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

// The Raft leader gets a slow disk. It gives up all roles, the tools name it, and it returns
// by itself although no client writes any more.
func TestSlowDiskStepsAsideAndReturns(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	ctx := within(t, 3*time.Minute)
	d := newDelayable(t, ctx, 3, "PARTITION_COUNT=6").start()
	slow := d.status().Leader
	counters := startCounting(t, ctx, d.Cluster)
	d.disks[slow].Set(100 * time.Millisecond)
	d.awaitAside(slow)
	counters.end()

	// The node may have lost its session in the election, and then is down for a moment.
	named := "the disk of " + slow + " is slow"
	until(t, ctx, "kvctl status fails because "+named, func() bool {
		out, err := exec.CommandContext(ctx, kvctl, "--endpoints", strings.Join(d.Endpoints(), ","), "status").CombinedOutput()
		return err != nil && strings.Contains(string(out), "unhealthy: "+named)
	})
	for _, n := range d.Nodes() {
		until(t, ctx, "the health of "+n.ID+" says that "+named, func() bool {
			return strings.Contains(request(t, ctx, http.MethodGet, "http://"+n.HTTPAddr+"/health/detailed", nil).body, named)
		})
		if n.ID == slow && counted(t, ctx, n, "kvstore_disk_slow") != 1 {
			t.Errorf("kvstore_disk_slow of %s is not 1", n.ID)
		}
	}

	d.disks[slow].Set(0)
	d.await(slow+" has its roles again", func(s *client.Status) bool { return hasAllRoles(s, slow) && !calledSlow(s, slow) })
	counters.finish(ctx)
}

// The Raft leader dies while the slow node is out of the in-sync sets. The election and the writes
// need the slow node then, so it returns although it is still slow.
func TestSlowDiskReturnsWhenItIsNeeded(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	ctx := within(t, 3*time.Minute)
	d := newDelayable(t, ctx, 3, "PARTITION_COUNT=6").start()
	const slow = "node-3"
	counters := startCounting(t, ctx, d.Cluster)
	d.disks[slow].Set(100 * time.Millisecond)
	dies := 0
	if d.awaitAside(slow).Leader == "node-2" {
		dies = 1
	}
	must(t, "kill", d.Kill9(ctx, dies))
	d.await(slow+" is in sync again", func(s *client.Status) bool { return inSyncSets(s, slow) == len(s.Partitions) })
	writeEverywhere(t, ctx, clientOf(t, d.Cluster, 1-dies))
	d.disks[slow].Set(0)
	counters.finish(ctx)
}

// writeEverywhere writes keys of several partitions.
func writeEverywhere(t *testing.T, ctx context.Context, c *client.Client) {
	t.Helper()
	for i := range 6 {
		until(t, ctx, "a write succeeds", func() bool {
			_, err := c.Set(ctx, fmt.Sprint("key-", i), []byte("x"))
			return err == nil
		})
	}
}

// Without a majority, the map still shows the dead node as up. The error must not count it.
func TestErrorNamesTheDeadOneOfTwoNodes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c := startCluster(t, ctx, 2, "PARTITION_COUNT=1", "REPLICATION_FACTOR=2", "MIN_IN_SYNC=2")
	settle(t, ctx, c)
	status, err := c.Status(ctx)
	must(t, "status", err)
	primary, err := c.Index(status.Partitions[0].Primary)
	must(t, "primary", err)
	dead := c.Nodes()[1-primary]
	must(t, "kill", c.Kill9(ctx, 1-primary))
	var got answer
	until(t, ctx, "a write is refused", func() bool {
		got = request(t, ctx, http.MethodPut, "http://"+c.Nodes()[primary].HTTPAddr+"/v1/kv/a", strings.NewReader("x"))
		return got.status == http.StatusServiceUnavailable && !strings.Contains(got.body, "unknown")
	})
	if want := "writes need 2 in-sync copies, 1 left: the primary gets no acknowledgements from " + dead.ID; !strings.Contains(got.body, want) {
		t.Errorf("the answer is %s, want %q", got.body, want)
	}
}
