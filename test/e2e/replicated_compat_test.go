//go:build compat

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/measure/target"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// cacheContents is what examples/cache must hold. A deleted key has the value nil.
type cacheContents struct {
	t      *testing.T
	store  harness.CacheTarget
	values map[string][]byte
}

// do repeats a request until it succeeds.
func (c cacheContents) do(op target.Op) (result target.Result) {
	c.t.Helper()
	await.True(c.t, "an answer about "+op.Key, func() bool {
		var err error
		result, err = c.store.Do(c.t.Context(), op)
		return err == nil
	})
	return result
}

// grow stores enough in one partition for a snapshot, and then keys that stay in the log.
func (c cacheContents) grow() {
	c.t.Helper()
	set := func(key string, value []byte) {
		c.do(target.Op{Kind: target.Set, Key: key, Value: value})
		c.values[key] = value
	}
	round := len(c.values)
	for range 4 {
		set("large", bytes.Repeat([]byte{byte(round)}, 1<<20))
	}
	for i := range 16 {
		set(fmt.Sprint(round+i, "%00%FF"), bytes.Repeat([]byte{byte(round + i)}, 1<<i))
	}
	set(fmt.Sprint(round, "%00%FF"), nil)
}

func (c cacheContents) check() {
	c.t.Helper()
	for key, want := range c.values {
		if got := c.do(target.Op{Kind: target.Get, Key: key}).Value; !bytes.Equal(got, want) {
			c.t.Fatalf("%s is %.20q (%d bytes), want %.20q (%d bytes)", key, got, len(got), want, len(want))
		}
	}
}

// haveSnapshots reports whether every node has a snapshot with more than minBytes.
func haveSnapshots(t *testing.T, nodes []*harness.App, minBytes int64) bool {
	t.Helper()
	for _, n := range nodes {
		files, err := filepath.Glob(filepath.Join(n.Dir, "*", "replicated", "state", "*.snapshot"))
		must(t, "list the snapshots", err)
		if !slices.ContainsFunc(files, func(file string) bool {
			info, err := os.Stat(file)
			return err == nil && info.Size() > minBytes
		}) {
			return false
		}
	}
	return true
}

// replaceProgram ends the nodes, starts them with another program, and waits until their
// cluster of three has settled.
func replaceProgram(binary string, signal syscall.Signal, nodes ...*harness.App) {
	var ending sync.WaitGroup
	for _, n := range nodes {
		ending.Go(func() { n.End(signal) })
	}
	ending.Wait()
	for _, n := range nodes {
		n.Binary = binary
		n.Start()
	}
	for _, n := range nodes {
		nodehttp.AwaitSettled(n.Test(), n.Addr, 3)
	}
}

// startFilledCaches starts examples/cache with data in its snapshots and in its logs.
func startFilledCaches(t *testing.T, binary string) ([]*harness.App, cacheContents) {
	t.Helper()
	nodes, store := harness.StartApps(t, binary)
	contents := cacheContents{t, store, map[string][]byte{}}
	contents.grow()
	await.True(t, "snapshots", func() bool { return haveSnapshots(t, nodes, 1<<20) })
	return nodes, contents
}

// upgradeRunningCaches takes the nodes through upgradeSteps under load.
func upgradeRunningCaches(t *testing.T, nodes []*harness.App, contents cacheContents, old, today string) {
	staysLinearizable(t, contents.store, 50*time.Millisecond, func(answered func(int)) {
		for _, step := range upgradeSteps {
			binary := old
			if step.upgraded {
				binary = today
			}
			replaceProgram(binary, step.signal, nodes[step.node])
			answered(50)
			contents.check()
			contents.grow()
		}
	})
	contents.check()
}

// upgradeStoppedCaches ends all nodes of the examples/cache of a release, and starts another
// build on their data.
func upgradeStoppedCaches(t *testing.T, r release.Release, signal syscall.Signal, binary string) {
	nodes, contents := startFilledCaches(t, release.Build(t, r.Commit, "examples/cache"))
	replaceProgram(binary, signal, nodes...)
	contents.check()
	contents.grow()
	contents.check()
}
