package e2e

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// The disks of package scenarios only report a figure. On these, the figure follows the files,
// and a write beyond it fails.

// startOnOwnDisks starts a cluster in which each node has a file system of its own.
func startOnOwnDisks(t *testing.T, ctx context.Context, nodes int, env ...string) *localcluster.Cluster {
	t.Helper()
	c := harness.Start(t, ctx, localcluster.Options{Nodes: nodes, Dir: t.TempDir(), Env: append(env, littleLog), OwnDisks: true})
	must(t, "wait", c.WaitInSync(ctx))
	return c
}

// awaitCopy waits until a node receives a copy that matches, and returns it.
func awaitCopy(t *testing.T, ctx context.Context, n *localcluster.Node, what string, matches func(api.Migration) bool) api.Migration {
	t.Helper()
	var found api.Migration
	await.NoError(t, "a copy that "+what, func() error {
		var now api.Migrations
		decode(t, harness.Request(t, ctx, http.MethodGet, "http://"+n.HTTPAddr+kvwire.PathMigrations, nil), &now)
		i := slices.IndexFunc(now.Migrations, matches)
		if i < 0 {
			return fmt.Errorf("%s has %+v", n.ID, now.Migrations)
		}
		found = now.Migrations[i]
		return nil
	})
	return found
}

// The disk of a new node loses its last free byte in the middle of a copy. The process goes on,
// and finishes the copy when there is space again. It ends when the node is decommissioned.
// The copy may start again, because a failed write of its values ends a load.
func TestCopyOutlastsADiskWithoutAFreeByte(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	const (
		partitions     = 4
		partitionBytes = 8 << 20
	)
	ctx := harness.Within(t, 4*time.Minute)
	c := startOnOwnDisks(t, ctx, 3, fmt.Sprint("PARTITION_COUNT=", partitions))
	cl := harness.ClientOf(t, c, 0)
	setBlobs(t, ctx, cl, partitions*partitionBytes/blobBytes)
	throttle(t, ctx, c, 1<<20)
	underLoad(t, ctx, c, func() {
		newcomer, err := c.Join(ctx)
		must(t, "join", err)
		node := c.Nodes()[newcomer]
		pid := node.PID()
		m := awaitCopy(t, ctx, node, "has begun", func(m api.Migration) bool { return m.Bytes > 1<<20 && m.Bytes < partitionBytes/2 })
		waits := func(now api.Migration) bool {
			return now.Partition == m.Partition && strings.Contains(now.Waiting, "space")
		}
		for _, left := range []int64{450 << 20, 0} {
			must(t, "fill", node.Disk.Fill(left))
			began := awaitCopy(t, ctx, node, "waits for space", waits)
			awaitCopy(t, ctx, node, "still waits", func(now api.Migration) bool { return waits(now) && now.Seconds > began.Seconds+2 })
		}
		must(t, "free", node.Disk.Free())
		throttle(t, ctx, c, 0)
		harness.WaitBalanced(t, ctx, c)
		if node.PID() != pid {
			t.Errorf("%s was restarted in the meantime", node.ID)
		}
		for _, found := range check.Copies(ctx, cl, partitions) {
			t.Error(found)
		}
		harness.Ctl(t, ctx, c, "node", "decommission", node.ID)
		must(t, "leave", c.Left(ctx, newcomer))
	})
}

// Clients fill the disk of a node. The node still gives its partitions to the others, and what is
// left on the disk is enough for the compactions that free their space.
func TestDrainFreesADiskThatWritesHaveFilled(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	harness.TakeTurn(t)
	const room = 200 << 20
	ctx := harness.Within(t, 4*time.Minute)
	c := startOnOwnDisks(t, ctx, 4)
	node := c.Nodes()[0]
	free := func() uint64 {
		free, err := durablefs.OS.Free(node.DataDir)
		must(t, "free space", err)
		return free
	}
	cl, err := client.New(client.Config{Endpoints: c.Endpoints(), Timeout: 5 * time.Second})
	must(t, "client", err)
	defer cl.Close()
	harness.WaitBalanced(t, ctx, c)
	harness.Ctl(t, ctx, c, "migration", "pause") // or the node would shed its replicas in time
	must(t, "fill", node.Disk.Fill(engine.WriteReserve+room))
	must(t, "write", writeUntil(ctx, cl, func() bool { return free() < engine.WriteReserve }))

	want := free() + room/2
	harness.Ctl(t, ctx, c, "migration", "resume")
	must(t, "drain", c.Drain(ctx, 0))
	await.Within(t, 2*time.Minute, "free space", func() error {
		if got := free(); got < want {
			return fmt.Errorf("%d MiB are free, want %d", got>>20, want>>20)
		}
		return nil
	})
	setAll(t, ctx, cl, "key", "value")
}

// writeUntil writes values until a disk is full.
func writeUntil(ctx context.Context, cl *client.Client, isFull func() bool) error {
	for n := 0; ctx.Err() == nil && !isFull(); n++ {
		var batch []api.Command
		for i := range 200 {
			value := make([]byte, 900) // values of this size are in the tables of Badger
			_, _ = rand.Read(value)    // it cannot fail
			batch = append(batch, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "{%d} %d", n, i), Value: value})
		}
		_, err := cl.Batch(ctx, batch...)
		if err != nil && strings.Contains(err.Error(), "the disk of the primary is almost full") {
			return nil
		}
		if err != nil && !errors.Is(err, api.ErrOutcomeUnknown) {
			return err
		}
	}
	return ctx.Err()
}
