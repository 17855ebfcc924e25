package follower

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Throttle is the rate limit of a node's migrations, which comparisons share. The copier implements it.
type Throttle interface {
	// PaceReceiving waits until this node may have that many more bytes read for it.
	PaceReceiving(ctx context.Context, bytes int)
	// ChargeSending counts bytes that this node has read for another one, and returns how long that
	// node should wait. A request that waited here instead could time out.
	ChargeSending(bytes int) time.Duration
	// PageBytes returns the size of a page that suits the limit.
	PageBytes() int
}

// maxDebt limits the wait for the throttle of another node, so that a higher limit soon takes effect.
const maxDebt = 10 * time.Second

// PageAfter returns the next page of a throttled comparison.
func (h *Host) PageAfter(last appdata.Extent) appdata.Page {
	return last.Next(min(h.Throttle.PageBytes(), appdata.BatchBytes))
}

// Pace waits after a response until the throttles of both nodes allow the next request. debt comes
// from the node that has read the bytes.
func (h *Host) Pace(ctx context.Context, bytes int, debt time.Duration) {
	due := time.Now().Add(min(debt, maxDebt))
	h.Throttle.PaceReceiving(ctx, bytes)
	_ = sleep.For(ctx, time.Until(due))
}
