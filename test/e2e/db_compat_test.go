//go:build compat

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// TestCompatDBRollingUpgrade upgrades the library in testdata/boltcache, an application on NewDB, under load.
func TestCompatDBRollingUpgrade(t *testing.T) {
	t.Parallel()
	old := release.BuildAgainst(t, "testdata/boltcache/main.go")
	today := gobuild.Program(t, testdata+"boltcache")
	for _, setting := range []string{"TOMBSTONES=keep", "TOMBSTONES=purge"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			nodes, store := harness.StartApps(t, old, setting)
			items := dbContents{t, store, map[string][]byte{}}
			items.grow()
			checkHistory(t, store, func(answered func(int)) {
				upgradeApps(nodes, today, func(*harness.App) {
					answered(50)
					items.check()
					items.grow()
				})
			})
			await.True(t, "the latest protocol version, and two replicas for each write", func() bool {
				var cluster struct {
					Protocol int
					Config   topology.Config
				}
				err := json.Unmarshal([]byte(await.Get(nodes[0].Addr, "/cluster")), &cluster)
				return err == nil && cluster.Protocol == protocol.Latest && cluster.Config.MinInSync == 2
			})
			items.check()
		})
	}
}

// dbContents is what testdata/boltcache must hold. A deleted key has the value nil.
type dbContents struct {
	t      *testing.T
	store  harness.CacheTarget
	values map[string][]byte
}

// do retries a request until it succeeds.
func (c dbContents) do(op target.Op) (result target.Result) {
	c.t.Helper()
	await.NoError(c.t, "a response about "+op.Key, func() (err error) {
		result, err = c.store.Do(c.t.Context(), op)
		return err
	})
	return result
}

// grow stores values from one byte to half a megabyte, and deletes one of them.
func (c dbContents) grow() {
	c.t.Helper()
	set := func(number int, value []byte) {
		key := fmt.Sprint(number, "%00%FF")
		c.do(target.Op{Kind: target.Set, Key: key, Value: value})
		c.values[key] = value
	}
	first := len(c.values)
	for i := range 20 {
		set(first+i, bytes.Repeat([]byte{byte(first + i)}, 1<<i))
	}
	set(first, nil)
}

func (c dbContents) check() {
	c.t.Helper()
	for key, want := range c.values {
		if got := c.do(target.Op{Kind: target.Get, Key: key}).Value; !bytes.Equal(got, want) {
			c.t.Fatalf("%s is %.20q (%d bytes), want %.20q (%d bytes)", key, got, len(got), want, len(want))
		}
	}
}

// checkHistory runs do while clients use the application, and then checks that their history is
// linearizable. answered waits for more successful requests.
func checkHistory(t *testing.T, store harness.CacheTarget, do func(answered func(more int))) {
	file, err := os.Create(filepath.Join(t.TempDir(), "history"))
	must(t, "create the history", err)
	defer file.Close()
	recorder := check.NewRecorder(file)
	config := check.Defaults(store, "cache")
	config.Clients = 8
	config.Keys = 4
	config.Think = 50 * time.Millisecond
	load, err := check.NewLoad(config, store, recorder)
	must(t, "prepare the load", err)

	ctx, stop := context.WithCancel(t.Context())
	var loading sync.WaitGroup
	loading.Go(func() { load.Run(ctx) })
	defer loading.Wait()
	defer stop()
	do(func(more int) {
		t.Helper()
		before := recorder.Count(target.OK)
		await.True(t, "responses", func() bool { return recorder.Count(target.OK) >= before+more })
	})
	stop()
	loading.Wait()

	unread := load.ReadBack(harness.Within(t, time.Minute))
	must(t, "close the history", recorder.Close())
	ops, err := check.ReadHistoryFile(file.Name())
	must(t, "read the history", err)
	verdict, err := check.History(ops, check.Options{})
	must(t, "check the history", err)
	verdict.AddUnread(unread)
	if verdict.Outcome() != check.Passed {
		_, _ = verdict.WriteTo(t.Output())
		t.Error("the history has not passed the check")
	}
}
