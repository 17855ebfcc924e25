package clock

import (
	"fmt"
	"time"
)

// Problem describes the wrong clock of a node, with the fix.
type Problem struct {
	Node, Message string
	// Remote is set if the node is another one, and reports the problem in its own status.
	Remote bool
}

// Problems returns the wrong clocks that a round shows. saved is the record with which this
// node has started.
func (r Round) Problems(d Decision, saved Record) (all []Problem) {
	for i, n := range append([]Reading{r.Self}, r.Peers...) {
		var what string
		switch {
		case !n.Wall.Near(d.Day):
			what = Difference(n.Wall, d.Day) + " the cluster's: check the time service (NTP) of its machine"
		case r.Members == 1 && !n.Wall.Near(d.Time) && !n.Wall.Near(d.Time+saved.Wall-saved.Time):
			what = Difference(n.Wall, d.Time) + " the cluster's: correct it, or restart the node if it is right"
		default:
			continue
		}
		all = append(all, Problem{Node: n.Node, Message: "the clock of " + n.Node + " is " + what, Remote: i > 0})
	}
	return all
}

// Difference describes how t differs from the right time, such as "2h0m0s ahead of".
func Difference(t, right Micros) string {
	const day = 24 * 3600 * Second
	distance := t.distance(right)
	direction := "ahead of"
	if t < right {
		direction = "behind"
	}
	if distance >= 3*day {
		return fmt.Sprintf("%d days %s", (distance+day/2)/day, direction)
	}
	return fmt.Sprintf("%v %s", (time.Duration(distance) * time.Microsecond).Round(time.Second), direction)
}
