package degraded

import (
	"fmt"
	"slices"
	"time"
)

// A node is slow if it is steadily late, or if it stalls again and again. In both cases it must
// be factor times as bad as the others, so a load that slows all nodes degrades none.
const (
	factor = 4

	// The typical delay is the median of the means of the last typicalSeconds. It counts from minTypical.
	typicalSeconds = 5
	minTypical     = 20 * time.Millisecond

	// A stall is a delay of at least minStall. Stalls recur if stallSeconds have at least minStalls of
	// them, the last of which is recent, and stallSpan seconds after the first.
	stallSeconds = 20
	minStall     = 40 * time.Millisecond
	minStalls    = 3
	stallSpan    = 4
	// minStalled is the least time that recurring stalls must take in total.
	minStalled = 500 * time.Millisecond
)

// Latency summarizes the recent delays of a node. Delays that are too short to matter count as zero.
type Latency struct {
	// Typical is the delay that the node has had for some seconds.
	Typical time.Duration `json:"typical_ns,omitempty"`
	// High is the second highest of the means from which Typical is the median.
	High time.Duration `json:"high_ns,omitempty"`
	// Stalled is the sum of the longest delay of each of the last stallSeconds.
	Stalled time.Duration `json:"stalled_ns,omitempty"`
	// Recurs is set while stalls recur.
	Recurs bool `json:"recurs,omitempty"`
}

// standsOut reports whether the latency is much worse than the usual one.
func (l Latency) standsOut(usual Latency) bool {
	return l.isSteadilyLate(usual) || l.Recurs && l.Stalled >= max(minStalled, usual.factor()*usual.Stalled)
}

func (l Latency) isSteadilyLate(usual Latency) bool {
	return l.Typical >= max(minTypical, usual.factor()*usual.High)
}

// factor returns how many times worse than this usual latency a node must be. In an overloaded cluster,
// the queues of equal nodes differ by a lot.
func (l Latency) factor() time.Duration {
	if l.High >= minTypical {
		return factor * factor
	}
	return factor
}

// without returns the latency that remains if a part of it has another explanation.
func (l Latency) without(explained Latency) Latency {
	l.Typical = max(0, l.Typical-explained.Typical)
	l.High = max(0, l.High-explained.High)
	l.Stalled = max(0, l.Stalled-explained.Stalled)
	return l
}

// steady returns the latency of a node that always has the same delay.
func steady(delay time.Duration) Latency {
	return Latency{Typical: delay, High: delay, Stalled: stallSeconds * delay}
}

func (l Latency) times(n time.Duration) Latency {
	return Latency{Typical: n * l.Typical, High: n * l.High, Stalled: n * l.Stalled}
}

func (l Latency) atLeast(other Latency) Latency {
	return Latency{Typical: max(l.Typical, other.Typical), High: max(l.High, other.High), Stalled: max(l.Stalled, other.Stalled)}
}

// describe compares the latency with the usual one in words, such as "by 60ms, compared with 1ms".
func (l Latency) describe(usual Latency) string {
	if l.isSteadilyLate(usual) {
		return fmt.Sprintf("by %v, compared with %v on other nodes", l.Typical.Round(time.Millisecond), usual.Typical.Round(time.Millisecond))
	}
	return fmt.Sprintf("repeatedly, by at least %v in the last %d seconds, compared with %v on other nodes",
		l.Stalled.Round(time.Millisecond), stallSeconds, usual.Stalled.Round(time.Millisecond))
}

// usualOf returns the latency that at least half of the nodes reach. There must be one.
func usualOf(all []Latency) Latency {
	var typical, high, stalled []time.Duration
	for _, l := range all {
		typical = append(typical, l.Typical)
		high = append(high, l.High)
		stalled = append(stalled, l.Stalled)
	}
	return Latency{Typical: median(typical), High: median(high), Stalled: median(stalled)}
}

// median sorts the values and returns the middle one, or the lower of two.
func median[T ~int64](values []T) T {
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// window collects delays by the second in which they end. The zero value is ready for use.
type window [stallSeconds]delays

// second counts the seconds since a [Monitor] was created.
type second int64

// delays are those that have ended in one second.
type delays struct {
	second       second
	count        int
	sum, longest time.Duration
}

func (w *window) add(now second, delay time.Duration) {
	d := w.addToMean(now, delay)
	d.longest = max(d.longest, delay)
}

// addToMean adds a delay that must not count as a stall.
func (w *window) addToMean(now second, delay time.Duration) *delays {
	d := &w[now%stallSeconds]
	if d.second != now {
		*d = delays{second: now}
	}
	d.count++
	d.sum += delay
	return d
}

func (w *window) isEmpty(now second) bool {
	return !slices.ContainsFunc(w[:], func(d delays) bool { return d.count > 0 && now-d.second < stallSeconds })
}

// latency summarizes the window. A second without delays counts as fast.
func (w *window) latency(now second) (l Latency) {
	means := make([]time.Duration, typicalSeconds)
	var stallAges []second
	for _, d := range w {
		age := now - d.second
		if d.count == 0 || age >= stallSeconds {
			continue
		}
		if age < typicalSeconds {
			means[age] = d.sum / time.Duration(d.count)
		}
		if d.longest >= minStall/factor {
			l.Stalled += min(d.longest, time.Second)
		}
		if d.longest >= minStall {
			stallAges = append(stallAges, age)
		}
	}
	slices.Sort(means)
	if high := means[typicalSeconds-2]; high >= time.Millisecond {
		l.Typical = means[typicalSeconds/2]
		l.High = high
	}
	if len(stallAges) >= minStalls {
		newest, oldest := slices.Min(stallAges), slices.Max(stallAges)
		l.Recurs = newest <= 1 && oldest-newest >= stallSpan
	}
	return l
}
