//go:build compat

package e2e

import (
	"encoding/json"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// dbCluster is three nodes of testdata/boltcache, an application on NewDB.
type dbCluster struct {
	nodes    []*harness.App
	contents cacheContents
	// old and today are the same source, built with a release and with this tree.
	old, today string
}

// eachDBCluster runs a test on a filled cluster of each release with NewDB, with and without tombstones.
func eachDBCluster(t *testing.T, test func(*testing.T, dbCluster)) {
	eachRelease(t, protocol.LibraryWrites, func(t *testing.T, r release.Release) {
		old := release.BuildAgainst(t, r.Commit, "testdata/boltcache/main.go")
		today := gobuild.Program(t, testdata+"boltcache")
		for _, setting := range []string{"TOMBSTONES=keep", "TOMBSTONES=purge"} {
			t.Run(setting, func(t *testing.T) {
				t.Parallel()
				nodes, store := harness.StartApps(t, old, setting)
				contents := cacheContents{t, store, map[string][]byte{}}
				contents.grow()
				test(t, dbCluster{nodes: nodes, contents: contents, old: old, today: today})
			})
		}
	})
}

// checkUpgraded waits for the latest protocol version, and the default MinInSync. Old and new items must then
// survive a crash of all nodes.
func (c dbCluster) checkUpgraded(t *testing.T) {
	t.Helper()
	await.True(t, "the latest protocol version, and two replicas for each write", func() bool {
		var cluster struct {
			Protocol int
			Config   topology.Config
		}
		err := json.Unmarshal([]byte(nodehttp.Get(c.nodes[0].Addr, "/cluster")), &cluster)
		return err == nil && cluster.Protocol == protocol.Latest && cluster.Config.MinInSync == 2
	})
	c.contents.check()
	c.contents.grow()
	replaceProgram(c.today, syscall.SIGKILL, c.nodes...)
	c.contents.check()
}

func TestCompatDBRollingUpgrade(t *testing.T) {
	eachDBCluster(t, func(t *testing.T, c dbCluster) {
		upgradeRunningCaches(t, c.nodes, c.contents, c.old, c.today)
		c.checkUpgraded(t)
	})
}

func TestCompatDBOpensAfterAShutdown(t *testing.T) {
	eachDBCluster(t, func(t *testing.T, c dbCluster) {
		replaceProgram(c.today, syscall.SIGTERM, c.nodes...)
		c.checkUpgraded(t)
	})
}

// One node has missed writes, and the others crash with writes in flight.
func TestCompatDBOpensAfterACrash(t *testing.T) {
	eachDBCluster(t, func(t *testing.T, c dbCluster) {
		staysLinearizable(t, c.contents.store, 50*time.Millisecond, func(answered func(int)) {
			c.nodes[2].End(syscall.SIGTERM)
			c.contents.grow()
			answered(50)
			replaceProgram(c.today, syscall.SIGKILL, c.nodes...)
			answered(50)
		})
		c.checkUpgraded(t)
	})
}
