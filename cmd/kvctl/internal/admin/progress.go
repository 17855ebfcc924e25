package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// rebalance returns the progress of the whole rebalance. It returns nil if no copy is pending, or if the
// node cannot report it: the commands that show it must work without it.
func (a *admin) rebalance(ctx context.Context) *api.Rebalance {
	ctx, cancel := context.WithTimeout(ctx, session.AdminAttempt)
	defer cancel()
	var progress api.Progress
	if _, err := a.Call(ctx, http.MethodGet, "/moves", nil, &progress); err != nil || a.LibraryOnly() {
		return progress.Rebalance
	}
	return a.storeRebalance(ctx)
}

// storeRebalance is [admin.rebalance] for a cluster that is known to run the store.
func (a *admin) storeRebalance(ctx context.Context) *api.Rebalance {
	ctx, cancel := context.WithTimeout(ctx, session.AdminAttempt)
	defer cancel()
	var progress api.Progress
	if _, err := a.Call(ctx, http.MethodGet, kvwire.PathProgress, nil, &progress); err != nil {
		return nil
	}
	return progress.Rebalance
}

// progressLine describes a rebalance in one line that begins with a bar. It leaves out what is not known yet.
func progressLine(r *api.Rebalance) string {
	// The bar is full only when all replicas are in sync.
	const almost = 0.99
	replicas := fmt.Sprintf("%d of %s", r.Copies, session.CountOf(r.TotalCopies, "replica"))
	parts := []string{bar(float64(r.Copies)/float64(r.TotalCopies)) + " " + replicas}
	if r.Total > 0 {
		share := min(float64(r.Bytes)/float64(r.Total), almost)
		parts = []string{fmt.Sprintf("%s %s of %s", bar(share), size(float64(r.Bytes)), size(float64(r.Total))), replicas}
	}
	if r.Rate >= 1 {
		parts = append(parts, size(r.Rate)+"/s")
	}
	if r.Paused {
		parts = append(parts, "paused")
	} else if r.ETA > 0 {
		parts = append(parts, "ETA "+timeLeft(r.ETA))
	}
	if r.Throttle > 0 {
		parts = append(parts, "throttled to "+bound(r.Throttle)+" per node")
	}
	return strings.Join(parts, ", ")
}

// timeLeft rounds up to whole seconds.
func timeLeft(seconds float64) string { return (time.Duration(seconds+1) * time.Second).String() }

// bar draws a progress bar. part is between 0 and 1.
func bar(part float64) string {
	const width = 20
	part = min(max(part, 0), 1)
	full := int(part * width)
	head := ""
	if full < width {
		head = ">"
	}
	return fmt.Sprintf("[%s%s%s] %3d%%", strings.Repeat("=", full), head, strings.Repeat(" ", width-full-len(head)), int(part*100))
}
