package clusters_test

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// oldProtocol is the latest protocol version that cannot be upgraded node by node.
const oldProtocol = protocol.OldestPeer - 1

// makeOld kills all nodes, and edits their directories as if the cluster had always used oldProtocol.
func makeOld(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	kill(c, c.IDs()...)
	for _, id := range c.IDs() {
		dir, err := datadir.Open(c.Dir(id), id)
		succeeds(t, err)
		store, err := raftnode.OpenStore(dir.RaftDir(), func(err error) { t.Error(err) }, hclog.NewNullLogger())
		succeeds(t, err)
		succeeds(t, store.Rewrite(raftnode.Edits{Command: oldCommand, Address: func(addr string) string { return addr }}))
		succeeds(t, dir.Update(func(identity *datadir.Identity) { identity.Protocol = oldProtocol }))
		succeeds(t, errors.Join(store.Close(), dir.Close()))
	}
}

func oldCommand(data []byte) ([]byte, error) {
	command, err := state.Decode(data)
	switch command := command.(type) {
	case state.Bootstrap:
		command.Protocol = oldProtocol
		return state.Encode(command)
	case state.Register:
		command.OldestProtocol = 1
		command.Node.Protocol = oldProtocol
		return state.Encode(command)
	default:
		return data, err
	}
}

// recordedProtocol returns the protocol version in the data directory of a node.
func recordedProtocol(t *testing.T, c *clustertest.Cluster, id string) int {
	t.Helper()
	identity, err := datadir.Read(c.Dir(id))
	succeeds(t, err)
	return identity.Protocol
}

// filesIn returns the contents of all files in a directory, by path.
func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	root := os.DirFS(dir)
	succeeds(t, fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(root, path)
		files[path] = string(content)
		return err
	}))
	return files
}

func TestOldClusterServesOnlyAfterAQuorumHasSkipped(t *testing.T) {
	config := fewPartitions()
	config.Prepare = func(ck *clusterkit.ClusterKit) {
		// The state machine reads this watch after each change, so it misses no map.
		watch := ck.Watch(context.Background())
		inside(ck).ObserveMaps(func(*clusterkit.Map) {
			seen := []*clusterkit.Map{ck.Map()}
			if len(watch) > 0 {
				seen = append(seen, <-watch)
			}
			for _, m := range seen {
				if m != nil && m.Protocol < protocol.OldestPeer {
					t.Errorf("the application of %s gets a map of protocol version %d", ck.GetMyNodeID(), m.Protocol)
				}
			}
		})
	}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		succeeds(t, c.Node(c.Leader()).SetMetadata(t.Context(), "before", "the upgrade"))
		makeOld(t, c)

		first := c.Restart("node-1")
		<-time.After(time.Minute)
		if first.Err() != nil || recordedProtocol(t, c, "node-1") != oldProtocol {
			t.Fatalf("a single node does not wait for a quorum: %v", first.Err())
		}

		c.Restart("node-2")
		c.WaitReady()
		if m := first.Map(); m.Protocol != protocol.Latest || m.Metadata["before"] != "the upgrade" {
			t.Fatalf("the cluster has protocol version %d and the metadata %v", m.Protocol, m.Metadata)
		}

		c.Restart("node-3")
		c.WaitHealthy()
		for _, id := range three {
			c.Eventually("the new version on the disk of "+id, func() bool { return recordedProtocol(t, c, id) == protocol.Latest })
		}
	})
}

func TestOldClusterIsRecoveredAfterALostQuorum(t *testing.T) {
	inCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		succeeds(t, c.Node(c.Leader()).SetMetadata(t.Context(), "before", "the loss"))
		c.WaitFor("the entry on all nodes", func(m *clusterkit.Map) bool { return m.Metadata["before"] != "" })
		makeOld(t, c)
		_, err := clusterkit.Recover(c.Dir("node-2"))
		succeeds(t, err)

		survivor := c.Restart("node-2")
		c.WaitReady()
		if m := survivor.Map(); m.Protocol != protocol.Latest || m.RecoveredFrom == "" || m.Metadata["before"] != "the loss" {
			t.Errorf("the cluster has protocol version %d, is recovered from %q, and has the metadata %v", m.Protocol, m.RecoveredFrom, m.Metadata)
		}
	})
}

// The cluster has five voters, so the two nodes that run cannot elect a leader.
func TestNodeWithOldDataExitsBesideAnOlderProgram(t *testing.T) {
	for name, program := range map[string]int{"the release of the data": oldProtocol, "the previous release": protocol.Latest - 1} {
		t.Run(name, func(t *testing.T) {
			isOld := map[string]bool{}
			config := fewPartitions()
			config.Nodes = 5
			config.Prepare = func(ck *clusterkit.ClusterKit) {
				if isOld[ck.GetMyNodeID()] {
					self := *inside(ck).Configured()
					self.Protocol = program
					inside(ck).Configure(self)
				}
			}
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				expectFix := func(err error) {
					t.Helper()
					if !errors.Is(err, clusterkit.ErrJoinRefused) || !strings.Contains(err.Error(), "node-1 at node-1:9001 runs an older release") ||
						!strings.Contains(err.Error(), "stop all nodes, then start this program on each") {
						t.Errorf("got %v", err)
					}
				}
				makeOld(t, c)
				isOld["node-1"] = true

				early := c.Restart("node-2")
				c.Restart("node-1")
				waitDone(c, early)
				expectFix(early.Err())
				if got := recordedProtocol(t, c, "node-2"); got != oldProtocol {
					t.Errorf("the node that started first has recorded protocol version %d", got)
				}

				before := filesIn(t, c.Dir("node-3"))
				expectFix(c.TryRestart("node-3"))
				if !maps.Equal(before, filesIn(t, c.Dir("node-3"))) {
					t.Error("the node that started later has changed its directory")
				}

				kill(c, "node-1", "node-2")
				clear(isOld)
				restart(c, c.IDs()...)
				c.WaitHealthy()
			})
		})
	}
}
