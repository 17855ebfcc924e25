package clock

import (
	"cmp"
	"slices"
	"time"
)

// Pure functions decide what time it is in a cluster, given the clocks of its nodes. They are in this
// file, sync_round.go and sync_problems.go. "Time" in the engine's DESIGN.md explains the rules.

// Micros is a number of microseconds. As a point in time, it counts from 1970. Unlike a
// [time.Duration], it can hold the error of any clock.
type Micros int64

const (
	// Millisecond and Second are the units of [Micros].
	Millisecond Micros = 1000
	Second             = 1000 * Millisecond
	// Tolerance is how far two clocks may differ and still agree.
	Tolerance = 2 * Second
)

// Near reports whether two times agree.
func (t Micros) Near(other Micros) bool { return t.distance(other) <= Tolerance }

func (t Micros) distance(other Micros) Micros { return max(t-other, other-t) }

// Time converts a point in time.
func (t Micros) Time() time.Time { return time.UnixMicro(int64(t)) }

// nearest returns the candidate that is nearest to t.
func (t Micros) nearest(candidates ...Micros) Micros {
	return slices.MinFunc(candidates, func(a, b Micros) int { return cmp.Compare(t.distance(a), t.distance(b)) })
}

// Reading is what the clocks of one node show. A time of 0 is unknown.
type Reading struct {
	Node string `json:"node"`
	// Wall is the clock of the machine.
	Wall Micros `json:"wall"`
	// Time is the cluster's clock, and Day the cluster's time of day.
	Time Micros `json:"time,omitempty"`
	Day  Micros `json:"day,omitempty"`
	// Estimate is the cluster's clock if Wall is right about how long the node was down.
	Estimate Micros `json:"estimate,omitempty"`
	// Counted is the cluster's clock according to the uptime. It is unknown after a reboot.
	Counted Micros `json:"counted,omitempty"`
	// Saved is the cluster's clock if the node was never down.
	Saved Micros `json:"saved,omitempty"`
	// Logged continues the latest time that the node has seen in its log.
	Logged Micros `json:"logged,omitempty"`
}

// After returns what the same clocks show after some time.
func (r Reading) After(elapsed Micros) Reading {
	for _, t := range []*Micros{&r.Wall, &r.Time, &r.Day, &r.Estimate, &r.Counted, &r.Saved, &r.Logged} {
		if *t != 0 {
			*t += elapsed
		}
	}
	return r
}

// Machine is what the clocks of a machine show.
type Machine struct {
	Wall Micros `json:"wall"`
	// Uptime counts from the boot that Boot identifies. Boot is "" if it is unknown.
	Uptime Micros `json:"uptime"`
	Boot   string `json:"boot"`
}

// Record relates the cluster's clock to the clocks of a machine. A node keeps one on disk.
type Record struct {
	Machine
	Time Micros `json:"time"`
}

// Resume returns Estimate and Counted of a [Reading]. The record may be empty.
func (r Record) Resume(now Machine) (estimate, counted Micros) {
	if now.Boot != "" && now.Boot == r.Boot && now.Uptime >= r.Uptime {
		counted = r.Time + now.Uptime - r.Uptime
	}
	// If the wall clock differed from the cluster's, it still does, or it was corrected.
	return cmp.Or(counted, r.Time).nearest(r.Time+now.Wall-r.Wall, now.Wall), counted
}

// Outdated reports whether the record is a minute old, or a clock has jumped since.
func (r Record) Outdated(now Record) bool {
	elapsed := now.Uptime - r.Uptime
	return elapsed > 60*Second || !now.Time.Near(r.Time+elapsed) || !now.Wall.Near(r.Wall+elapsed)
}
