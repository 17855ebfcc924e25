package browser

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestConsoleShowsACutBetweenFollowers(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 5*time.Minute)
	c := harness.StartWired(t, ctx, []string{"", "", ""})
	leader, followers := c.Roles()
	must(t, "shape", c.Network.Shape(followers[0].ID, followers[1].ID, cable.Shape{Cut: true}))

	page := browser(t, ctx, "http://"+leader.HTTPAddr)
	sees(t, page, "#summary", "network partition between")
	picture(t, page, "console-cut.png")
}
