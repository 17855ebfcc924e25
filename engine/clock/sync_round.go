package clock

import (
	"cmp"
	"slices"
)

// patience is how long a starting node waits for all nodes with a session. Any of them may
// know the cluster's clock.
const patience = 2 * Second

// Round is one comparison of the clocks. All its readings are for the same instant.
type Round struct {
	Self  Reading
	Peers []Reading
	// Members is the number of nodes in the cluster. Silent counts those that have a session
	// and have not answered.
	Members, Silent, MinInSync int
	// Complete reports that no more answers will arrive.
	Complete bool
	// Age is the time since this node's first round.
	Age Micros
}

// Decision is what a node sets its clocks to.
type Decision struct {
	Time, Day Micros
	// Running reports that the cluster's clock was already in use.
	Running bool
}

// Decide returns the cluster's clock and time of day, or false if it needs more answers.
func (r Round) Decide() (Decision, bool) {
	var d Decision
	running := r.sorted(func(n Reading) Micros { return n.Time })
	d.Running = len(running) > 0
	switch {
	case r.Self.Time != 0 && !r.Complete:
		return d, false
	case d.Running:
		d.Time = common(running)
	case r.mayStart():
		d.Time = r.start()
	default:
		return d, false
	}
	d.Day = r.day(d.Time)
	return d, true
}

// common returns the latest of the running clocks that agrees with their median. Of two clocks,
// the later one is right: a steady clock can stop, but cannot jump.
func common(sorted []Micros) Micros { return latest(agreeing(sorted[len(sorted)/2:])) }

// agreeing returns the times that agree with the first one.
func agreeing(sorted []Micros) []Micros {
	n, _ := slices.BinarySearch(sorted, sorted[0]+Tolerance+1)
	return sorted[:n]
}

// mayStart reports whether enough nodes have answered to start the cluster's clock.
func (r Round) mayStart() bool {
	switch {
	case 1+len(r.Peers) < r.MinInSync:
		return false // no partition can serve yet, so waiting costs nothing
	case r.Silent > 0:
		return r.Complete && r.Age >= patience && len(r.Peers) > 0
	case len(r.Peers) == 0 && r.Members > 2:
		return r.Complete && r.Age >= patience // this node has a session, so others run
	default:
		return r.Complete || r.majority(r.estimates()) != 0
	}
}

// start returns the cluster's clock when no node knows it. In doubt it returns the earlier
// time, so that values expire late and not early.
func (r Round) start() Micros {
	floor := cmp.Or(
		latest(r.sorted(func(n Reading) Micros { return n.Saved })),
		latest(r.sorted(func(n Reading) Micros { return n.Logged })),
	)
	return max(floor, cmp.Or(
		r.majority(r.estimates()),
		lowerMedian(r.sorted(func(n Reading) Micros { return n.Counted })),
		lowerMedian(slices.DeleteFunc(r.estimates(), func(t Micros) bool { return t < floor-Tolerance })),
	))
}

// day returns the time of day of most nodes. Without a majority, it returns the wall clock that
// is nearest to the time of day so far.
func (r Round) day(clock Micros) Micros {
	day := cmp.Or(r.Self.Day, lowerMedian(r.sorted(func(n Reading) Micros { return n.Day })), clock)
	if len(r.Peers) > 0 || r.Members == 1 {
		walls := r.sorted(func(n Reading) Micros { return n.Wall })
		day = cmp.Or(r.majority(walls), day.nearest(walls...))
	}
	if day.Near(r.Self.Wall) {
		return r.Self.Wall // which does not vary with the delay of the network
	}
	return day
}

// majority returns the time on which most nodes agree, and at least two, or 0.
func (r Round) majority(sorted []Micros) Micros {
	for i := range sorted {
		if group := agreeing(sorted[i:]); len(group) >= 2 && 2*len(group) > r.Members {
			return lowerMedian(group)
		}
	}
	return 0
}

func (r Round) estimates() []Micros { return r.sorted(func(n Reading) Micros { return n.Estimate }) }

// sorted returns one time of each node that knows it.
func (r Round) sorted(of func(Reading) Micros) []Micros {
	times := []Micros{of(r.Self)}
	for _, p := range r.Peers {
		times = append(times, of(p))
	}
	slices.Sort(times)
	return slices.DeleteFunc(times, func(t Micros) bool { return t == 0 })
}

func lowerMedian(sorted []Micros) Micros { return latest(sorted[:(len(sorted)+1)/2]) }

func latest(sorted []Micros) Micros {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[len(sorted)-1]
}
