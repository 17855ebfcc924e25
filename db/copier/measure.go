package copier

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// The time left needs the size of the partition, which the application does not know. Keys are spread
// by a hash, so the copies that this node has already made are a good estimate. Only if there is none,
// or if the copy has outgrown it, does the source read ahead and add up the sizes.

const (
	// measureAfter is how long an attempt runs before it measures. A shorter one needs no estimate.
	measureAfter = time.Second
	// measuredBytes is the size of a page that is only measured.
	measuredBytes = 16 << 20
	// measureRest is how much longer than a page the pause after it is, unless the throttle leaves
	// the source idle anyway.
	measureRest = 4
)

// measure finds the size of the partition if that is needed. It returns when the context ends, at the latest.
func (a *attempt) measure(ctx context.Context) {
	for {
		_ = sleep.For(ctx, measureAfter)
		var last appdata.Extent
		var bytes, total uint64
		a.progress.update(func() { last, bytes, total = a.progress.last, a.progress.bytes, a.progress.total })
		if ctx.Err() != nil || total > 0 {
			return
		}
		if a.usualSize() > bytes {
			continue
		}
		if rest, err := a.sizeAfter(ctx, last); err == nil {
			a.progress.update(func() { a.progress.total = bytes + rest })
		}
	}
}

// sizeAfter returns the size of the items that follow a page.
func (a *attempt) sizeAfter(ctx context.Context, last appdata.Extent) (bytes uint64, err error) {
	for {
		began := time.Now()
		b, err := a.fetch(ctx, request{Page: last.Next(measuredBytes), Measure: true}, func(int) {})
		if err != nil || b.page.Items == 0 {
			return bytes, err
		}
		bytes += uint64(b.page.Bytes)
		last = b.page
		if migration.Debt(a.throttle.In) == 0 {
			_ = sleep.For(ctx, measureRest*time.Since(began))
		}
	}
}
