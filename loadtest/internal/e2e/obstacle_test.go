package e2e

import (
	"bytes"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/check"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/driver"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/nemesis"
)

// startDriven starts a cluster of three nodes and writes all blobs. The test
// can control the disks or the network of the nodes.
func startDriven(t *testing.T, ctx context.Context, o driver.Options) *driver.Processes {
	t.Helper()
	o.Binary, o.Dir, o.Env = kvnode, t.TempDir(), []string{littleLog}
	p, err := driver.Start(ctx, o)
	must(t, "start", err)
	t.Cleanup(func() {
		must(t, "close", p.Close())
		logIfFailed(t, p.Cluster())
	})
	setBlobs(t, ctx, clientOf(t, p.Cluster(), 0), blobs)
	return p
}

// waitingFor waits until the copy reports the reason why it waits, and kvctl
// shows that reason.
func waitingFor(t *testing.T, ctx context.Context, c *localcluster.Cluster, i int, partition, why string) api.Migration {
	t.Helper()
	m := awaitCopy(t, ctx, c, i, func(m api.Migration) bool { return m.Partition == partition && strings.Contains(m.Waiting, why) })
	for !strings.Contains(ctl(t, ctx, c, "migration", "ls"), why) {
		if ctx.Err() != nil {
			t.Fatalf("kvctl migration ls does not say %q", why)
		}
	}
	t.Logf("%s waits, with %d of %d bytes: %s", partition, m.Bytes, m.Total, m.Waiting)
	return m
}

// hinder adds a fourth node under load, and calls obstacle in the middle of a
// copy to that node. obstacle blocks the copy for a while. Afterwards the copy
// must have continued where it stopped. At the end the node leaves again.
func hinder(t *testing.T, ctx context.Context, p *driver.Processes, obstacle func(i int, m api.Migration)) {
	t.Helper()
	c := p.Cluster()
	throttle(t, ctx, c, slow)
	underLoad(t, ctx, c, func() {
		balanced(t, ctx, c)
		s, err := c.Status(ctx)
		must(t, "status", err)
		id, err := p.Join(ctx)
		must(t, "join", err)
		i, err := c.Index(id)
		must(t, "node", err)
		node := c.Nodes()[i]
		pid := node.PID()
		// Do not block the node that leads the control plane. A node that cannot
		// reach the leader loses its session, and with it all its copies.
		m := awaitCopy(t, ctx, c, i, func(m api.Migration) bool { return halfway(m) && m.Source != s.Leader })
		obstacle(i, m)
		throttle(t, ctx, c, 0)
		must(t, "wait", c.WaitInSync(ctx))
		balanced(t, ctx, c)
		mustBeLevel(t, ctx, c)
		if node.PID() != pid {
			t.Errorf("%s was restarted in the meantime", id)
		}
		failed, resumed := counted(t, ctx, node, "kvstore_migration_failures_total"), counted(t, ctx, node, "kvstore_migration_resumed_bytes_total")
		if failed > 0 && resumed < float64(m.Bytes) {
			t.Errorf("after %v failed attempts, only %v bytes were reused", failed, resumed)
		}
		ctl(t, ctx, c, "node", "decommission", id)
		must(t, "leave", c.Left(ctx, i))
	})
	s, err := c.Status(ctx)
	must(t, "status", err)
	verifier, err := client.New(client.Config{Endpoints: c.Endpoints(), Timeout: requestTimeout})
	must(t, "client", err)
	defer verifier.Close()
	for _, found := range check.Copies(ctx, verifier, s.PartitionCount) {
		t.Error(found)
	}
	wantBlobs(t, ctx, clientOf(t, c, 0), blobs)
}

// TestTargetDiskFull fills the disk of the node that receives copies. First
// there is too little space for copies but enough for writes, then too little
// for writes, and then none.
func TestTargetDiskFull(t *testing.T) {
	t.Parallel()
	short.Heavy(t)
	ctx := within(t, 4*time.Minute)
	p := startDriven(t, ctx, driver.Options{})
	if why := p.Lacks(nemesis.Filling); why != "" {
		t.Skip(why)
	}
	hinder(t, ctx, p, func(i int, m api.Migration) {
		node := p.Cluster().Nodes()[i].ID
		for _, left := range []int64{450 << 20, 64 << 20, 0} {
			must(t, "fill", p.Fill(node, left))
			began := waitingFor(t, ctx, p.Cluster(), i, m.Partition, "space")
			awaitCopy(t, ctx, p.Cluster(), i, func(still api.Migration) bool {
				return still.Partition == m.Partition && still.Waiting != "" && still.Bytes == began.Bytes && still.Seconds > began.Seconds+2
			})
		}
		must(t, "free", p.Free(node))
	})
}

// TestLinkCutInTheMiddleOfACopy drops all packets between source and target, in
// one direction.
func TestLinkCutInTheMiddleOfACopy(t *testing.T) {
	t.Parallel()
	short.Heavy(t)
	ctx := within(t, 6*time.Minute)
	if why := driver.NamespacesLack(ctx); why != "" {
		t.Skip(why)
	}
	p := startDriven(t, ctx, driver.Options{Namespaces: true, Seed: 1})
	for name, link := range map[string]func(source, target string) nemesis.Link{
		"nothing arrives from the source": func(source, target string) nemesis.Link { return nemesis.Link{From: source, To: target} },
		"nothing arrives at the source":   func(source, target string) nemesis.Link { return nemesis.Link{From: target, To: source} },
	} {
		t.Run(name, func(t *testing.T) {
			hinder(t, ctx, p, func(i int, m api.Migration) {
				must(t, "cut", p.Cut(link(m.Source, p.Cluster().Nodes()[i].ID)))
				waitingFor(t, ctx, p.Cluster(), i, m.Partition, m.Source)
				met, err := p.Mend()
				must(t, "mend", err)
				if met == 0 {
					t.Error("no packet was lost")
				}
			})
		})
	}
}

// TestFullNodeIsDrained writes until the disk of a node is full. The node still gives its
// partitions to the others, and frees their space.
func TestFullNodeIsDrained(t *testing.T) {
	t.Parallel()
	short.Heavy(t)
	ctx := within(t, 4*time.Minute)
	p := startDriven(t, ctx, driver.Options{Nodes: 4})
	if why := p.Lacks(nemesis.Filling); why != "" {
		t.Skip(why)
	}
	node := p.Cluster().Nodes()[0]
	must(t, "fill", p.Fill(node.ID, engine.WriteReserve+200<<20))
	free := func() uint64 {
		free, err := durable.OS.Free(node.DataDir)
		must(t, "free space", err)
		return free >> 20
	}
	cl, err := client.New(client.Config{Endpoints: p.Endpoints(), Timeout: 5 * time.Second})
	must(t, "client", err)
	defer cl.Close()
	must(t, "write", writeUntilFull(ctx, cl))
	before, began := free(), time.Now()
	must(t, "drain", p.Drain(ctx, node.ID))
	t.Logf("%d MiB are free, and the node is empty after %v", before, time.Since(began).Round(time.Millisecond))
	for again := time.NewTicker(100 * time.Millisecond); free() < before+100; {
		select {
		case <-again.C:
		case <-ctx.Done():
			t.Fatalf("only %d MiB are free", free())
		}
	}
	t.Logf("%d MiB are free after %v", free(), time.Since(began).Round(time.Millisecond))
	setAll(t, ctx, cl, "key", "value")
}

// writeUntilFull writes values until a disk is full.
func writeUntilFull(ctx context.Context, cl *client.Client) error {
	value := make([]byte, 900) // values of this size are in the tables of Badger
	for n := 0; ; n++ {
		var batch []api.Command
		for i := range 200 {
			_, _ = cryptorand.Read(value)
			batch = append(batch, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "{%d} %d", n, i), Value: bytes.Clone(value)})
		}
		_, err := cl.Batch(ctx, batch...)
		if err != nil && strings.Contains(err.Error(), "the disk of the primary is almost full") {
			return nil
		}
		if err != nil && !errors.Is(err, api.ErrOutcomeUnknown) {
			return err
		}
	}
}
