//go:build compat

package e2e

import (
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestCompatWatchesAcrossReleases continues the cursor of each program on the other one, while
// both have primaries.
func TestCompatWatchesAcrossReleases(t *testing.T) {
	t.Parallel()
	const keys = 32
	c := harness.NewCluster(t, 3)
	c.Install(0, lastRelease(t).kvnode)
	ctx := harness.Within(t, 2*time.Minute)
	for i := range c.Nodes() {
		must(t, "start", c.Restart(ctx, i))
	}
	must(t, "wait", c.WaitInSync(ctx))
	harness.WaitBalanced(t, ctx, c)
	writer, cursor := harness.ClientOf(t, c, 1), ""
	harness.Watch(t, ctx, writer, "service/", func(client.Change) {}) // so the feeds of this node have two prefixes
	write := func(round int) {
		for key := range keys {
			_, err := writer.Set(ctx, fmt.Sprintf("app/%d", key), fmt.Append(nil, round))
			must(t, "set", err)
		}
	}
	for round := range 4 {
		if cursor != "" {
			write(2 * round) // the watch has to catch up with these
		}
		next, stop := iter.Pull2(harness.ClientOf(t, c, round%2).Watch(ctx, "app/", cursor))
		want, seen := 2*keys, map[string]bool{}
		if cursor == "" {
			want = keys
		}
		for first := true; len(seen) < want; first = false {
			event, err, _ := next()
			must(t, "watch", err)
			if cursor = event.Cursor; first {
				write(2*round + 1)
			}
			for _, change := range event.Changes {
				value := string(change.Data)
				if seen[change.Key+"="+value] || value != fmt.Sprint(2*round) && value != fmt.Sprint(2*round+1) {
					t.Errorf("round %d: %s=%s is repeated", round, change.Key, value)
				}
				seen[change.Key+"="+value] = true
			}
		}
		stop()
	}
}
