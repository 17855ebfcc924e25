//go:build compat

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// copierSince is the protocol version of the first release with CopyPartitions.
const copierSince = 4

// kvContents is what examples/kv must hold, by key. A deleted key has the value "".
type kvContents map[string]string

// grow stores values from a few bytes to half a megabyte through one node, and deletes one of them.
func (c kvContents) grow(n *harness.App) {
	n.Test().Helper()
	first := len(c)
	for i := range 18 {
		key := fmt.Sprintf("k%03d", first+i)
		c[key] = strings.Repeat(key, 1<<i)
		awaitKV(n, http.MethodPut, key, c[key], http.StatusOK)
	}
	deleted := fmt.Sprintf("k%03d", first)
	c[deleted] = ""
	awaitKV(n, http.MethodDelete, deleted, "", http.StatusOK)
}

func (c kvContents) check(n *harness.App) {
	n.Test().Helper()
	for key, want := range c {
		if want == "" {
			awaitKV(n, http.MethodGet, key, "", http.StatusNotFound)
			continue
		}
		await.True(n.Test(), "the value of "+key, func() bool { return nodehttp.Get(n.Addr, "/kv/"+key) == want })
	}
}

// awaitKV retries a request to examples/kv until the response has the status.
func awaitKV(n *harness.App, method, key, body string, status int) {
	n.Test().Helper()
	await.NoError(n.Test(), method+" "+key, func() error {
		req, err := http.NewRequestWithContext(n.Test().Context(), method, "http://"+n.Addr+"/kv/"+key, strings.NewReader(body))
		must(n.Test(), "create the request", err)
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != status {
			return fmt.Errorf("status %d, want %d", resp.StatusCode, status)
		}
		return nil
	})
}

// rebuild builds the unchanged source of a release's program with the packages of this tree.
func rebuild(t *testing.T, r release.Release, dir string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(release.Source(t, r.Commit), dir, "*.go"))
	must(t, "list the source", err)
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	binary := filepath.Join(t.TempDir(), filepath.Base(dir))
	if output, err := gobuild.Command(t.Context(), binary, files...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return binary
}

// TestCompatCopyPartitions upgrades the library in a release's examples/kv, node by node. Its data
// are in memory, so each restarted node copies all partitions: new nodes from old ones, and old nodes from new ones.
func TestCompatCopyPartitions(t *testing.T) {
	eachRelease(t, copierSince, func(t *testing.T, r release.Release) {
		old := release.Build(t, r.Commit, "examples/kv")
		today := rebuild(t, r, "examples/kv")
		nodes, _ := harness.StartApps(t, old)
		contents := kvContents{}
		contents.grow(nodes[0])
		for _, step := range upgradeSteps {
			binary := old
			if step.upgraded {
				binary = today
			}
			restarted := nodes[step.node]
			replaceProgram(binary, step.signal, restarted)
			contents.check(restarted)
			contents.grow(restarted)
		}
		contents.check(nodes[0])
	})
}
