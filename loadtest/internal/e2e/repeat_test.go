package e2e

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// The client retries increments while nodes are killed. Each of them counts
// once.
func TestIncrementsAreExecutedOnce(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 4*time.Minute)
	c := startCluster(t, ctx, 3)
	n := startCounting(t, ctx, c)
	for _, leads := range []bool{false, true} {
		_, err := killPrimary(ctx, t, c, &n.progress, leads)
		must(t, "kill", err)
	}
	n.finish(ctx)
}
