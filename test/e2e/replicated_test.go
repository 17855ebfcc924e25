package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/internal/measure/history"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestReplicatedStateMachine runs a program on package replicated as three processes.
// Clients read and write the same few keys while nodes are killed and restarted, and a
// fourth node joins. Their history must be linearizable.
func TestReplicatedStateMachine(t *testing.T) {
	t.Parallel()
	cache := gobuild.Program(t, "examples/cache")
	nodes, store := harness.StartApps(t, cache)
	staysLinearizable(t, store, 25*time.Millisecond, func(answered func(int)) {
		answered(200)
		nodes[0].End(syscall.SIGKILL) // it has created the cluster, and leads it
		answered(200)
		nodes[0].Start()
		nodehttp.AwaitSettled(t, nodes[1].Addr, 3)
		nodes = harness.AddApp(t, nodes, cache)
		nodehttp.AwaitSettled(t, nodes[1].Addr, 4)
		for _, n := range nodes {
			n.End(syscall.SIGTERM)
			answered(100)
			n.Start()
			nodehttp.AwaitSettled(t, n.Addr, 4)
		}
	})
}

// staysLinearizable runs do while clients use the cache, and then checks their history.
// think is their pause between requests. answered waits for more successful requests.
func staysLinearizable(t *testing.T, store harness.CacheTarget, think time.Duration, do func(answered func(more int))) {
	file, err := os.Create(filepath.Join(t.TempDir(), "history"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	recorder := history.NewRecorder(file)
	config := history.Defaults(store, "cache")
	config.Clients, config.Keys, config.Think = 8, 4, think
	load, err := history.New(config, store, recorder)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var loading sync.WaitGroup
	loading.Go(func() { load.Run(ctx) })
	defer loading.Wait()
	defer stop()
	answered := func(more int) {
		t.Helper()
		before := recorder.Count(target.OK)
		await.True(t, "answers", func() bool { return recorder.Count(target.OK) >= before+more })
	}
	do(answered)
	stop()
	loading.Wait()
	reading, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	unread := load.ReadBack(reading)
	if err := recorder.Close(); err != nil {
		t.Fatal(err)
	}
	ops, err := history.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	verdict, err := check.History(ops, check.Options{})
	if err != nil {
		t.Fatal(err)
	}
	verdict.AddUnread(unread)
	if verdict.Outcome() != check.Passed {
		var text strings.Builder
		_, _ = verdict.WriteTo(&text)
		t.Errorf("%s", &text)
	}
	t.Logf("%d operations: %d acknowledged, %d refused, %d of unknown outcome", len(ops), recorder.Count(target.OK), recorder.Count(target.Failed), recorder.Count(target.Unknown))
}
