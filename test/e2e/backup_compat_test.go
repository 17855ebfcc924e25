//go:build compat

package e2e

import (
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// In the middle of an upgrade, the kvctl of either release makes a backup. With it, an operator can
// return to the last release after the switch of the protocol.
func TestCompatBackupOfAMixedCluster(t *testing.T) {
	t.Parallel()
	old := lastRelease(t)
	m := startMixed(t)
	m.restart(0, syscall.SIGTERM, true)
	cl := harness.ClientOf(t, m.Cluster, 0)
	keys := harness.Strings{}
	keys.Grow(t, m.ctx, cl)
	keys.AddLarge(t, m.ctx, cl, 3<<20)
	collections := harness.Collections{Database: 3}
	collections.Grow(t, m.ctx, cl)

	for name, program := range map[string]string{"old kvctl": old.kvctl, "new kvctl": kvctl} {
		t.Run(name, func(t *testing.T) {
			backup := t.TempDir()
			harness.Kvctl{Program: program, Endpoints: m.Endpoints()}.Run(t, m.ctx, "backup", backup)
			c := harness.Start(t, m.ctx, localcluster.Options{Binary: old.kvnode, Nodes: 1, Env: []string{"PARTITION_COUNT=2"}})
			must(t, "wait", c.WaitInSync(m.ctx))
			harness.Kvctl{Program: old.kvctl, Endpoints: c.Endpoints()}.Run(t, m.ctx, "restore", backup)
			keys.WithoutVersions().Check(t, m.ctx, harness.ClientOf(t, c, 0))
			collections.Check(t, m.ctx, harness.ClientOf(t, c, 0))
		})
	}
}
