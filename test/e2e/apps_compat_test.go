//go:build compat

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
)

// upgradeApps takes three nodes of an application through upgradeSteps. It calls check after each restart.
func upgradeApps(nodes []*harness.App, today string, check func(restarted *harness.App)) {
	old := nodes[0].Binary
	for _, step := range upgradeSteps {
		n := nodes[step.node]
		n.End(step.signal)
		n.Binary = old
		if step.upgraded {
			n.Binary = today
		}
		n.Start()
		await.Settled(n.Test(), n.Addr, len(nodes))
		check(n)
	}
}

// rebuild builds the unchanged source of a program of the last release with the packages of this tree.
func rebuild(t *testing.T, dir string) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), filepath.Base(dir))
	if output, err := gobuild.Command(t.Context(), binary, sourceFiles(t, dir)...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return binary
}

// sourceFiles returns the Go files in a directory of the last release, without the tests.
func sourceFiles(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(release.Source(t), dir, "*.go"))
	must(t, "list the source", err)
	return slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
}
