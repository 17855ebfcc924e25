package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/internal/measure/history"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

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
