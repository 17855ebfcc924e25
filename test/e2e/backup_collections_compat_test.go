//go:build compat

package e2e

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// The kvctl of a release works as long as all keys are strings. It fails rather than lose a collection.
func TestCompatReleaseLosesNoCollection(t *testing.T) {
	eachRelease(t, 1, func(t *testing.T, r release.Release) {
		if r.Protocol >= protocol.Collections {
			t.Skip("the release has collections")
		}
		program := release.Build(t, r.Commit, "cmd/kvctl")
		ctx := harness.Within(t, 3*time.Minute)
		c := harness.StartCluster(t, ctx, 1, "PARTITION_COUNT=2")
		b := harness.Backups{T: t, Ctx: ctx}
		old := func(succeeds bool, want string, args ...string) {
			t.Helper()
			out, err := exec.CommandContext(ctx, program, append(args, "--endpoints", c.Endpoints()[0])...).CombinedOutput()
			if succeeds != (err == nil) || !strings.Contains(string(out), want) {
				t.Errorf("%q: %v: %s, want %q", args, err, out, want)
			}
		}
		hasExport := r.Protocol >= protocol.Databases
		place := func(name string) string { return filepath.Join(t.TempDir(), name) }

		b.Run(c, "set", "k", "v")
		byOld, byNew := place("old"), place("new")
		old(true, "1 keys", "backup", byOld)
		b.Run(c, "backup", byNew)
		b.Run(c, "del", "k")
		old(true, "1 keys restored", "restore", byNew)
		b.Run(c, "del", "k")
		if out := b.Run(c, "restore", byOld); !strings.Contains(out, "1 keys restored") {
			t.Errorf("restore printed %s", out)
		}
		if hasExport {
			old(true, `{"key":"k","value":"v"}`, "export")
		}

		if _, err := harness.ClientOf(t, c, 0).Command(ctx, slices.Concat([]string{"RPUSH", "jobs"}, slices.Repeat([]string{"job"}, 100))...); err != nil {
			t.Fatal(err)
		}
		const refusal = `the key "jobs" is a list, which this client would lose`
		failed, whole := place("failed"), place("whole")
		old(false, refusal, "backup", failed)
		old(false, "", "backup", "verify", failed)
		b.Run(c, "backup", whole)
		old(false, "has format 3", "restore", whole, "--continue")
		if !hasExport {
			return
		}
		old(false, refusal, "export")
		for _, file := range []string{place("all.jsonl"), place("all.csv")} {
			b.Run(c, "export", file)
			old(false, "nothing was written", "import", file)
		}
	})
}
