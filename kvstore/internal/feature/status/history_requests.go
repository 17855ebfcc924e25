package status

import (
	"errors"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Latencies are counted in buckets. The first one ends at firstBucket, and each further one at
// twice as much. The last one also has all slower requests.
const (
	firstBucket = 100 * time.Microsecond
	buckets     = 19
)

// RequestCounts are the requests that clients have sent in one interval. Those of several nodes can be added.
type RequestCounts struct {
	// Time is the end of the interval, a multiple of sampleEvery.
	Time      time.Time       `json:"time"`
	Errors    uint64          `json:"errors"`
	ByLatency [buckets]uint64 `json:"by_latency"`
}

func (c *RequestCounts) add(other RequestCounts) {
	c.Errors += other.Errors
	for i, n := range other.ByLatency {
		c.ByLatency[i] += n
	}
}

func (c *RequestCounts) sample() api.Sample {
	s := api.Sample{Time: c.Time, Seconds: sampleEvery.Seconds(), Errors: c.Errors}
	for _, n := range c.ByLatency {
		s.Requests += n
	}
	faster := uint64(0)
	for i, n := range c.ByLatency {
		faster += n
		if s.P50 == 0 && n > 0 && 2*faster >= s.Requests {
			s.P50 = (firstBucket << i).Seconds()
		}
		if s.P99 == 0 && n > 0 && 100*faster >= 99*s.Requests {
			s.P99 = (firstBucket << i).Seconds()
		}
	}
	return s
}

// counters count the requests since the start.
type counters struct {
	errors    atomic.Uint64
	byLatency [buckets]atomic.Uint64
}

// Observe counts a request that a client has sent to this node. It ignores a request that was
// refused with the name of the primary, because the client sends it again.
func (h *Recorder) Observe(took time.Duration, err error) {
	if err != nil {
		e, ok := errors.AsType[*api.Error](err)
		switch {
		case !ok, e.Code == api.CodeUnavailable, e.Code == api.CodeOutcomeUnknown:
			h.counters.errors.Add(1)
		case e.Code == api.CodeNotPrimary:
			return
		}
	}
	h.counters.byLatency[bucketOf(took)].Add(1)
}

// bucketOf returns the first bucket that ends at or after a latency, or else the last one.
func bucketOf(took time.Duration) int {
	exceeded := (max(took, 1) - 1) / firstBucket // the multiples of firstBucket below took
	return min(bits.Len64(uint64(exceeded)), buckets-1)
}

// Requests returns the number of requests that clients have sent to this node since its start.
func (h *Recorder) Requests() (n uint64) {
	for i := range h.counters.byLatency {
		n += h.counters.byLatency[i].Load()
	}
	return n
}

// since returns the counts since an earlier state of the counters, and advances that state.
func (c *counters) since(before *RequestCounts) (d RequestCounts) {
	d.Errors = c.errors.Load() - before.Errors
	for i := range c.byLatency {
		d.ByLatency[i] = c.byLatency[i].Load() - before.ByLatency[i]
	}
	before.add(d)
	return d
}
