package browser

import (
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/wire"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

//suite:network-bench
func TestConsoleShowsACutBetweenFollowers(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := harness.Within(t, 5*time.Minute)
	c, network := harness.StartWired(t, ctx, []string{"", "", ""})
	status, err := c.Status(ctx)
	must(t, "status", err)
	leader, err := c.Index(status.Leader)
	must(t, "leader", err)
	followers := slices.Delete(slices.Clone(c.Nodes()), leader, leader+1)
	must(t, "shape", network.Shape(followers[0].ID, followers[1].ID, wire.Shape{Cut: true}))

	page := browser(t, ctx, "http://"+c.Nodes()[leader].HTTPAddr)
	sees(t, page, "#summary", "network partition between")
	picture(t, page, "console-cut.png")
}
