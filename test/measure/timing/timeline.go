package timing

import (
	"slices"
	"sync"
	"time"
)

// Timeline records when requests were due and when they succeeded. It shows what a disturbance,
// such as a failover, does to the clients. It is safe for concurrent use, and its zero value is empty.
type Timeline struct {
	mu       sync.Mutex
	requests []request
}

type request struct{ due, ended time.Time }

func (t *Timeline) add(due, ended time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.requests = append(t.requests, request{due, ended})
}

// Successes returns the times from from to before to at which a request succeeded, in ascending order.
func (t *Timeline) Successes(from, to time.Time) []time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	var times []time.Time
	for _, r := range t.requests {
		if isBetween(r.ended, from, to) {
			times = append(times, r.ended)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// LongestGap returns the longest time between from and to in which no request succeeded.
func (t *Timeline) LongestGap(from, to time.Time) time.Duration {
	var longest time.Duration
	previous := from
	for _, success := range append(t.Successes(from, to), to) {
		longest = max(longest, success.Sub(previous))
		previous = success
	}
	return longest
}

// Slowest returns the highest latency of the requests that were due from from to before to.
func (t *Timeline) Slowest(from, to time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	var slowest time.Duration
	for _, r := range t.requests {
		if isBetween(r.due, from, to) {
			slowest = max(slowest, r.ended.Sub(r.due))
		}
	}
	return slowest
}

func isBetween(t, from, to time.Time) bool { return !t.Before(from) && t.Before(to) }
