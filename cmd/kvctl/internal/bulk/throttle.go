package bulk

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// pageInterval is the usual time between two pages of a throttled scan. Small pages keep a node busy
	// only briefly, so other requests hardly wait.
	pageInterval = 4 * time.Millisecond
	// minPageBytes keeps the overhead of the requests low at a low rate.
	minPageBytes = 16 << 10
	// maxCatchUp is how much lost time a scan may make up for by exceeding its rate.
	maxCatchUp = 250 * time.Millisecond
	// maxPause limits the wait between two pages, because a node drops a snapshot that is not read.
	maxPause = 16 * time.Second
)

// Throttle spreads the pages of consecutive scans evenly over time. It is not safe for concurrent use.
type Throttle struct {
	bytesPerSecond float64
	// due is the time at which the rate allows all bytes that were read so far.
	due time.Time
	// requested is the start of the current page. items and bytes count its content.
	requested    time.Time
	items, bytes int
	// pageItems is the size that was requested for it.
	pageItems int
}

// NewThrottle returns a throttle, or nil for the rate 0, which means no limit.
func NewThrottle(bytesPerSecond int64) *Throttle {
	if bytesPerSecond == 0 {
		return nil
	}
	return &Throttle{bytesPerSecond: float64(bytesPerSecond), pageItems: 1}
}

// NextPage waits until the rate allows another page, and returns the number of items for it.
func (t *Throttle) NextPage(ctx context.Context) (items int, err error) {
	t.endPage()
	err = sleep.For(ctx, min(time.Until(t.due), maxPause))
	t.requested = time.Now()
	if t.due.IsZero() {
		t.due = t.requested
	}
	if earliest := t.requested.Add(-maxCatchUp); t.due.Before(earliest) {
		t.due = earliest
	}
	return t.pageItems, err
}

// endPage charges the current page, and chooses the size of the next one.
func (t *Throttle) endPage() {
	if t.bytes == 0 {
		t.pageItems = min(2*t.pageItems, api.MaxScanItems) // the scan may be among expired keys
		return
	}
	seconds := float64(t.bytes) / t.bytesPerSecond
	t.due = t.due.Add(time.Duration(seconds * float64(time.Second)))

	// Over a slow link, only larger pages reach the rate.
	interval := max(pageInterval, time.Since(t.requested)*3/2)
	pageBytes := max(minPageBytes, t.bytesPerSecond*interval.Seconds())
	itemBytes := float64(t.bytes) / float64(t.items)
	t.pageItems = int(min(pageBytes/itemBytes+1, api.MaxScanItems))
	t.items, t.bytes = 0, 0
}

// meter counts the records of a scan. After the last one, it waits for the time that [maxPause] has postponed.
func (t *Throttle) meter(ctx context.Context, records Records) Records {
	return func(yield func(Record, error) bool) {
		for r, err := range records {
			t.items++
			t.bytes += r.Bytes()
			if !yield(r, err) || err != nil {
				return
			}
		}
		t.endPage()
		if err := sleep.For(ctx, time.Until(t.due)); err != nil {
			yield(Record{}, err)
		}
	}
}
