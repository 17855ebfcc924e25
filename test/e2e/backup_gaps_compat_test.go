//go:build compat

package e2e

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// Verify and restore warn if, and only if, the kvctl of a release has left out a database.
func TestCompatBackupWithoutDatabasesIsNotCalledComplete(t *testing.T) {
	eachRelease(t, 1, func(t *testing.T, r release.Release) {
		old := release.Build(t, r.Commit, "cmd/kvctl")
		ctx := harness.Within(t, 3*time.Minute)
		c := harness.StartCluster(t, ctx, 1, "PARTITION_COUNT=2")
		b := harness.Backups{T: t, Ctx: ctx}
		b.Run(c, "set", "k", "zero")
		b.Run(c, "set", "k", "one", "--db", "1")
		dir := t.TempDir()
		if out, err := exec.CommandContext(ctx, old, "backup", dir, "--endpoints", c.Endpoints()[0]).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		b.Run(c, "del", "k")
		b.Run(c, "del", "k", "--db", "1")

		const warning = "lacks databases 1 to 15"
		lacks := r.Protocol < protocol.Databases
		verified := b.Run(c, "backup", "verify", dir)
		if strings.Contains(verified, warning) != lacks || strings.Contains(verified, "is complete") == lacks {
			t.Errorf("verify printed %s", verified)
		}
		restored := b.Run(c, "restore", dir)
		if strings.Contains(restored, warning) != lacks || strings.Contains(restored, "1 keys restored") != lacks {
			t.Errorf("restore printed %s", restored)
		}
	})
}
