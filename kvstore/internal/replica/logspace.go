package replica

import (
	"context"
	"time"
)

// The log keeps entries after they have reached the storage: watches read them, and a replica that
// was away catches up from them. But after most keys were deleted, the old entries can take more
// space than the data, and a replica catches up faster by copying the data. This file notices such
// a fall in the size of the data, and has the engine drop old entries.

const (
	sizeEvery = 5 * time.Second
	// The log is shortened when the data have shrunk to half of their size, and by at least
	// lostBytes, and have then hardly shrunk for lossPause. The pause gives watches time to read
	// the deletions from the log.
	lostBytes = 16 << 20
	lossPause = 20 * time.Second
)

// dataLoss tracks the size of the data in the storage, to notice when deletions have removed much
// of it.
type dataLoss struct {
	// peak is the greatest size since the log was shortened.
	peak int64
	// low and fell show whether the deletions have ended. Each time that the data shrink by more
	// than 1/64 of peak below low, low becomes the new size, and fell the current time. The log is
	// shortened once that has not happened for [lossPause].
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
	// The first peak is the space taken on the disk, which still includes recently deleted data. So
	// the log is also shortened if the deletions came just before a restart.
	_, taken := n.storage.Sizes()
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
