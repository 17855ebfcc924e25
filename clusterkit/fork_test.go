package clusterkit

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

	"github.com/skshohagmiah/clusterkit/internal/base/tcp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// tripwire is a network that fails the test when one of the addresses is dialed.
type tripwire struct {
	tcp.Network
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
	short.Skip(t)
	t.Parallel()
	c := startThree(t, managed)
	c.recorded()
	if err := c.nodes["node-2"].SetMetadata(t.Context(), "before", "the fork"); err != nil {
		t.Fatal(err)
	}
	c.eventually("a snapshot", func() bool { return c.nodes["node-2"].TakeSnapshot() == nil })
	copies, cluster := newTestCluster(t, c.config), ""
	for _, id := range three {
		c.stop(id)
		dir := filepath.Join(copies.dir, id)
		copyDir(t, dir, filepath.Join(c.dir, id))
		c.start(nil, id)
		c.ready(three...)
		var err error
		if cluster, err = Fork(dir, "staging"); err != nil {
			t.Fatal(err)
		}
	}
	originals := slices.AppendSeq(slices.Collect(maps.Values(c.http)), maps.Values(c.raft))
	copies.edit = func(o *Options) { o.ManagedReplication, o.Network = true, &tripwire{t: t, addrs: originals} }
	copies.start(func(ck *ClusterKit) {
		ck.ObserveMaps(func(m *Map) {
			if m.ClusterUUID != cluster || slices.ContainsFunc(m.Nodes, func(n Node) bool { return slices.Contains(originals, n.IP) }) {
				t.Errorf("map %d of the fork names the original: %s, %+v", m.Version, m.ClusterUUID, m.Nodes)
			}
		})
	}, three...)
	copies.moved()
	for _, p := range copies.nodes["node-3"].Map().Partitions {
		if p.Primary == "" {
			t.Errorf("%s of the fork has no primary: %s", p.ID, p.Reason)
		}
	}
	if got := copies.nodes["node-1"].Map().Metadata["before"]; got != "the fork" {
		t.Errorf("the fork has the metadata %q", got)
	}
	if m := c.nodes["node-1"].Map(); m.ClusterUUID == cluster || m.Metadata["moved"] != "" {
		t.Errorf("the original is cluster %s with %v", m.ClusterUUID, m.Metadata)
	}
	c.undisturbed()
}

func TestInterruptedForkIsRepeated(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := newTestCluster(t, Config{})
	c.start(nil, "node-1")
	if err := c.nodes["node-1"].TakeSnapshot(); err != nil {
		t.Fatal(err)
	}
	original := c.nodes["node-1"].Map().ClusterUUID
	c.kill("node-1")
	dir := filepath.Join(c.dir, "node-1")
	obstacle := filepath.Join(dir, "clusterkit-addresses.json")
	if err := errors.Join(os.RemoveAll(obstacle), os.MkdirAll(filepath.Join(obstacle, "full"), 0o700)); err != nil {
		t.Fatal(err)
	}
	_, interrupted := Fork(dir, "staging")
	if err := os.RemoveAll(obstacle); err != nil {
		t.Fatal(err)
	}
	_, started := NewClusterKit(c.options("node-1"))
	_, renamed := Fork(dir, "other")
	for _, err := range []error{interrupted, started, renamed} {
		if !errors.Is(err, ErrDataDir) || !strings.Contains(err.Error(), `with the name "staging"`) {
			t.Fatalf("a directory that is partly forked: %v", err)
		}
	}
	want := forkUUID(original, "staging")
	for range 2 {
		if got, err := Fork(dir, "staging"); err != nil || got != want {
			t.Fatalf("cluster %s, %v; want %s", got, err, want)
		}
	}
	c.start(nil, "node-1")
	c.ready("node-1")
	if got := c.nodes["node-1"].Map().ClusterUUID; got != want || got == forkUUID(original, "other") {
		t.Errorf("the node is in cluster %s, want %s", got, want)
	}
}

func TestForkRefusesFilesThatTheOriginalShares(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, Config{})
	c.start(nil, "node-1")
	c.stop("node-1")
	original := filepath.Join(c.dir, "node-1")
	for name, link := range map[string]func(string, string) error{"raft": os.Symlink, "raft/raft.db": os.Link} {
		dir := filepath.Join(t.TempDir(), "copy")
		copyDir(t, dir, original)
		if err := errors.Join(os.RemoveAll(filepath.Join(dir, name)), link(filepath.Join(original, name), filepath.Join(dir, name))); err != nil {
			t.Fatal(err)
		}
		if _, err := Fork(dir, "staging"); !errors.Is(err, ErrDataDir) || !strings.Contains(err.Error(), "is a link") {
			t.Errorf("with a link as %s: %v", name, err)
		}
	}
}
