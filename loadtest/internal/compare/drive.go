package compare

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// driver repeats the callers of a load. They do not pause between the warm-up and the
// measurement, because callers that all start at once are not in a steady state.
type driver struct {
	// countLast makes the requests that are in flight at the stop count as measured.
	countLast bool
	// measuring is set when the warm-up ends, and stopped when the measured time ends.
	measuring, stopped atomic.Bool
	running            sync.WaitGroup
	// tallies has an entry for each caller.
	tallies []tally
}

// tally is what one caller has done.
type tally struct {
	counts
	// micros has the times of the requests that succeeded after the warm-up. That includes
	// the last one, or a caller that starves would not show.
	micros *hdrhistogram.Histogram
}

func newHistogram() *hdrhistogram.Histogram {
	const significantDigits = 2
	return hdrhistogram.New(1, time.Hour.Microseconds(), significantDigits)
}

// start starts the callers. They run until stopped is set.
func (d *driver) start(callers []caller) {
	d.tallies = make([]tally, len(callers))
	for i, call := range callers {
		d.running.Go(func() { d.tallies[i] = d.repeat(call) })
	}
}

// repeat repeats a caller until the driver stops or the connection breaks.
func (d *driver) repeat(call caller) tally {
	t := tally{micros: newHistogram()}
	began := time.Now()
	for {
		operations, err := call()
		ended := time.Now()
		last := d.stopped.Load()
		if err != nil {
			t.add(counts{failed: operations, firstError: err})
		} else {
			t.acknowledged += operations
		}
		if err == nil && d.measuring.Load() {
			if !last || d.countLast {
				t.measured += operations
			}
			_ = t.micros.RecordValue(ended.Sub(began).Microseconds()) // no request takes an hour
		}
		if last || errors.Is(err, errBroken) {
			return t
		}
		began = ended
	}
}

// wait waits for the last replies, and returns what all callers have done.
func (d *driver) wait() (counts, latency) {
	d.running.Wait()
	var total counts
	micros := newHistogram()
	for _, t := range d.tallies {
		total.add(t.counts)
		micros.Merge(t.micros)
	}
	at := func(percentile float64) time.Duration {
		return time.Duration(micros.ValueAtPercentile(percentile)) * time.Microsecond
	}
	return total, latency{median: at(50), p99: at(99), p999: at(99.9), longest: at(100)}
}
