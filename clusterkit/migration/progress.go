package migration

import "time"

// Progress counts the received part of a snapshot.
type Progress struct {
	// Items of TotalItems were received, with a size of Bytes.
	Items, TotalItems, Bytes uint64
}

// Total estimates the size of the whole snapshot from the items received so
// far. It returns 0 before the first item.
func (p Progress) Total() uint64 {
	if p.Items == 0 {
		return 0
	}
	return uint64(float64(p.Bytes) / float64(p.Items) * float64(max(p.TotalItems, p.Items)))
}

// ETA returns the remaining time at a rate in bytes per second, and false if it
// cannot be estimated.
func (p Progress) ETA(rate float64) (time.Duration, bool) {
	total := p.Total()
	if total == 0 {
		return 0, false
	}
	return TimeFor(total-min(p.Bytes, total), rate)
}

// TimeFor returns how long some bytes take at a rate, and false if the rate is too low for an estimate.
func TimeFor(bytes uint64, rate float64) (time.Duration, bool) {
	seconds := float64(bytes) / rate
	if rate < 1 || seconds > (100*365*24*time.Hour).Seconds() {
		return 0, false
	}
	return time.Duration(seconds * float64(time.Second)), true
}

const (
	// meterWindow is the minimum duration of one measurement. meterMemory is the
	// time constant of the moving average.
	meterWindow = 250 * time.Millisecond
	meterMemory = 3 * time.Second
)

// Meter measures a transfer rate as a moving average. The zero value is ready
// to use.
type Meter struct {
	begun bool
	// The first reading was at since, and the last one at at.
	since, at time.Duration
	bytes     uint64
	rate      float64
}

// Observe returns the meter after a reading: the bytes transferred in total, at
// the time now. If the total is lower than before, a new transfer has begun and
// the measurement restarts.
func (m Meter) Observe(now time.Duration, bytes uint64) Meter {
	if !m.begun || bytes < m.bytes {
		return Meter{begun: true, since: now, at: now, bytes: bytes}
	}
	passed := now - m.at
	if passed < meterWindow {
		return m
	}
	measured := float64(bytes-m.bytes) / passed.Seconds()
	weight := min(1, passed.Seconds()/min(now-m.since, meterMemory).Seconds())
	if m.rate == 0 {
		weight = 1
	}
	return Meter{true, m.since, now, bytes, m.rate + weight*(measured-m.rate)}
}

// Rate returns the rate in bytes per second.
func (m Meter) Rate() float64 { return m.rate }
