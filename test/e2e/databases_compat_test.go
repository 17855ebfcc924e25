//go:build compat

package e2e

import (
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// The kvctl of a release restores a new backup only if all its keys are in database 0.
func TestCompatReleaseMergesNoDatabases(t *testing.T) {
	eachPeerWithout(t, protocol.Databases, func(t *testing.T, r release.Release) {
		ctx := harness.Within(t, 3*time.Minute)
		c, b := harness.StartCluster(t, ctx, 1, "PARTITION_COUNT=2"), harness.Backups{T: t, Ctx: ctx}
		for database, want := range []string{"1 keys restored", "has format 2"} {
			dir := t.TempDir()
			b.Run(c, "set", "k", "v", "--db", strconv.Itoa(database))
			b.Run(c, "backup", dir)
			b.Run(c, "del", "k")
			out, _ := exec.CommandContext(ctx, programsOf(t, r).kvctl, "restore", dir, "--endpoints", c.Endpoints()[0]).CombinedOutput()
			if !strings.Contains(string(out), want) {
				t.Errorf("with a key in database %d: %s", database, out)
			}
		}
	})
}

// While old nodes run, no write for another database reaches database 0, and no user gets a list of
// databases that they would ignore.
func TestCompatDatabasesNeedAnUpgrade(t *testing.T) {
	eachPeerWithout(t, protocol.Databases, func(t *testing.T, r release.Release) {
		ctx := harness.Within(t, 3*time.Minute)
		c := startOneUpgraded(t, ctx, r)
		for i, want := range map[int]error{0: api.ErrBadRequest, 2: api.ErrConflict} {
			cl := harness.ClientOf(t, c, i)
			for key := range strings.FieldsSeq("a b c d e f g h") {
				if _, err := cl.Database(1).Set(ctx, key, nil); !errors.Is(err, want) {
					t.Errorf("node %d: set: %v", i, err)
				}
			}
			for _, err := range cl.Database(1).Scan(ctx, "", client.ScanOptions{}) {
				if !errors.Is(err, want) {
					t.Errorf("node %d: scan: %v", i, err)
				}
			}
			if got := harness.ScanKeys(t, ctx, cl, "", client.ScanOptions{AllDatabases: i == 2}); len(got) > 0 {
				t.Errorf("node %d has %v", i, got)
			}
		}
		b := harness.Backups{T: t, Ctx: ctx}
		if _, err := b.Kvctl(c, strings.Fields("user create cache --databases 1")); err == nil || strings.Contains(b.Run(c, "user", "ls"), "cache") {
			t.Errorf("the user was created: %v", err)
		}
	})
}
