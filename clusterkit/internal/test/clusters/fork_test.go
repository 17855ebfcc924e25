package clusters_test

import (
	"context"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// tripwire is a network that fails the test when one of the addresses is dialed.
type tripwire struct {
	clusterkit.Network
	t     *testing.T
	addrs []string
}

func (w *tripwire) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if slices.Contains(w.addrs, addr) {
		w.t.Errorf("the fork connects to the original at %s", addr)
	}
	return w.Network.DialContext(ctx, network, addr)
}

// The directories are copied during a rolling restart, so their logs end at different
// entries. Only one has a snapshot.
func TestForkRunsBesideItsOriginal(t *testing.T) {
	inMovableCluster(t, func(t *testing.T, c *clustertest.Cluster, l *layout) {
		if err := c.Node("node-2").SetMetadata(t.Context(), "before", "the fork"); err != nil {
			t.Fatal(err)
		}
		c.Eventually("a snapshot", func() bool { return inside(c.Node("node-2")).TakeSnapshot() == nil })
		forked := testdisk.TempDir(t)
		cluster := ""
		for _, id := range three {
			c.Stop(id)
			dir := filepath.Join(forked, id)
			copyDir(t, dir, c.Dir(id))
			c.Restart(id)
			c.WaitReady()
			var err error
			if cluster, err = clusterkit.Fork(dir, "staging"); err != nil {
				t.Fatal(err)
			}
		}
		originals := slices.AppendSeq(slices.Collect(maps.Values(l.http)), maps.Values(l.raft))
		beside := newLayoutOn(t, l.host, three...)
		config := beside.config()
		config.Options = func(o *clusterkit.Options) {
			beside.set(o)
			o.DataDir = filepath.Join(forked, o.NodeID)
			o.ManagedReplication = true
			o.Network = &tripwire{Network: l.host, t: t, addrs: originals}
		}
		config.Prepare = func(ck *clusterkit.ClusterKit) {
			inside(ck).ObserveMaps(func(m *clusterkit.Map) {
				if m.ClusterUUID != cluster || slices.ContainsFunc(m.Nodes, func(n clusterkit.Node) bool { return slices.Contains(originals, n.IP) }) {
					t.Errorf("map %d of the fork names the original: %s, %+v", m.Version, m.ClusterUUID, m.Nodes)
				}
			})
		}
		copies := clustertest.New(t, config)
		beside.waitMoved(copies)
		for _, p := range copies.Node("node-3").Map().Partitions {
			if p.Primary == "" {
				t.Errorf("%s of the fork has no primary: %s", p.ID, p.Reason)
			}
		}
		if got := copies.Node("node-1").Map().Metadata["before"]; got != "the fork" {
			t.Errorf("the fork has the metadata %q", got)
		}
		if m := c.Node("node-1").Map(); m.ClusterUUID == cluster || m.Metadata["moved"] != "" {
			t.Errorf("the original is cluster %s with %v", m.ClusterUUID, m.Metadata)
		}
		expectUndisturbed(t, c)
	})
}

func TestInterruptedForkIsRepeated(t *testing.T) {
	inCluster(t, clustertest.Config{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		if err := inside(c.Node("node-1")).TakeSnapshot(); err != nil {
			t.Fatal(err)
		}
		original := c.Node("node-1").Map().ClusterUUID
		c.Kill("node-1")
		dir := c.Dir("node-1")
		obstacle := filepath.Join(dir, "clusterkit-addresses.json")
		if err := errors.Join(os.RemoveAll(obstacle), os.MkdirAll(filepath.Join(obstacle, "full"), 0o700)); err != nil {
			t.Fatal(err)
		}
		// The name of a snapshot has its time, so two cannot be taken in one millisecond.
		fork := func(name string) (string, error) {
			<-time.After(time.Millisecond)
			return clusterkit.Fork(dir, name)
		}
		_, interrupted := fork("staging")
		if err := os.RemoveAll(obstacle); err != nil {
			t.Fatal(err)
		}
		started := c.TryRestart("node-1")
		_, renamed := fork("other")
		for _, err := range []error{interrupted, started, renamed} {
			if !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), `with the name "staging"`) {
				t.Fatalf("a directory that is partly forked: %v", err)
			}
		}
		want := offline.ForkUUID(original, "staging")
		for range 2 {
			if got, err := fork("staging"); err != nil || got != want {
				t.Fatalf("cluster %s, %v; want %s", got, err, want)
			}
		}
		c.Restart("node-1")
		c.WaitReady("node-1")
		if got := c.Node("node-1").Map().ClusterUUID; got != want || got == offline.ForkUUID(original, "other") {
			t.Errorf("the node is in cluster %s, want %s", got, want)
		}
	})
}

func TestForkRefusesFilesThatTheOriginalShares(t *testing.T) {
	inCluster(t, clustertest.Config{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		c.Stop("node-1")
		original := c.Dir("node-1")
		for name, link := range map[string]func(string, string) error{"raft": os.Symlink, "raft/raft.db": os.Link} {
			dir := filepath.Join(testdisk.TempDir(t), "copy")
			copyDir(t, dir, original)
			if err := errors.Join(os.RemoveAll(filepath.Join(dir, name)), link(filepath.Join(original, name), filepath.Join(dir, name))); err != nil {
				t.Fatal(err)
			}
			if _, err := clusterkit.Fork(dir, "staging"); !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), "is a link") {
				t.Errorf("with a link as %s: %v", name, err)
			}
		}
	})
}
