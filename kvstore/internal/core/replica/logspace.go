package replica

import (
	"context"
	"time"
)

// The log keeps old entries for readers of changes and for replicas that return. After most data were deleted,
// these entries would take more space than the data, and a replica is faster with a snapshot.

const (
	sizeEvery = 5 * time.Second
	// The log is shortened when the data have lost half of their size and at least lostBytes, and
	// have then lost little for lossPause. So a reader has time to read the deletions.
	lostBytes = 16 << 20
	lossPause = 20 * time.Second
)

// dataLoss follows the size of the data.
type dataLoss struct {
	// peak is the greatest size since the log was shortened.
	peak int64
	// low is the size at the last large fall, and fell is its time.
	low  int64
	fell time.Time
}

// observe records the size of the data, and reports whether to shorten the log.
func (d *dataLoss) observe(now time.Time, size int64) bool {
	d.peak = max(d.peak, size)
	if size > d.peak/2 || d.peak-size < lostBytes {
		d.low = d.peak
		return false
	}
	if d.fell.IsZero() || d.low-size > d.peak/64 {
		d.low = size
		d.fell = now
	}
	if now.Sub(d.fell) < lossPause {
		return false
	}
	*d = dataLoss{peak: size}
	return true
}

// shortenLog is the goroutine that frees the log's space after deletions, until the context ends.
func (n *Node) shortenLog(ctx context.Context) {
	tick := time.NewTicker(sizeEvery)
	defer tick.Stop()
	_, taken := n.storage.Sizes() // includes what was deleted just before the start
	loss := dataLoss{peak: taken}
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			live, _ := n.storage.Sizes()
			if loss.observe(now, live) {
				n.engine.ShortenLog(live)
			}
		}
	}
}
