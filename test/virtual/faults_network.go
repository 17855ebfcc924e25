package virtual

import (
	"fmt"
	"slices"
	"time"
)

// The end of an episode heals the whole network at once.

// splitNetwork divides the nodes into two groups. Clients still reach both.
func splitNetwork(e *episode) {
	group := []string{e.anyNode()}
	for range e.rng.IntN(max(1, len(e.members)/2)) {
		if id := oneOf(e.rng, e.members...); !slices.Contains(group, id) {
			group = append(group, id)
		}
	}
	e.strike("partition:halves", group...)
}

// cutLinks cuts one link, or all that lead to a node or away from it.
func cutLinks(e *episode) {
	id := e.anyNode()
	other := e.otherNode(id)
	switch e.rng.IntN(4) {
	case 0:
		e.strike("partition:link", id, other)
	case 1:
		e.now("drop what "+e.name(id)+" sends to "+e.name(other), func() { e.cluster.CutOneWay(id, other) })
	case 2:
		e.now("drop what "+e.name(id)+" sends to nodes", func() {
			e.eachOther(id, func(other string) { e.cluster.CutOneWay(id, other) })
		})
	default:
		e.now("drop what nodes send to "+e.name(id), func() {
			e.eachOther(id, func(other string) { e.cluster.CutOneWay(other, id) })
		})
	}
}

func closePorts(e *episode) { e.strike("partition:closed-ports", e.anyNode()) }

// slowLinks gives each direction of the links of a node a delay of its own.
func slowLinks(e *episode) {
	id := e.anyNode()
	longest := oneOf(e.rng, 30*time.Millisecond, 150*time.Millisecond, 600*time.Millisecond)
	e.now(fmt.Sprintf("delay the links of %s by up to %s", e.name(id), longest), func() {
		e.eachOther(id, func(other string) {
			e.cluster.SetDelay(id, other, between(e.rng, 0, longest))
			e.cluster.SetDelay(other, id, between(e.rng, 0, longest))
		})
	})
}

// stallLinks stalls random links for a moment, again and again, like lost packets.
func stallLinks(e *episode) {
	for range 4 {
		from := e.anyNode()
		to := e.otherNode(from)
		stall := between(e.rng, 100*time.Millisecond, 1500*time.Millisecond).Round(time.Millisecond)
		e.now(fmt.Sprintf("stall what %s sends to %s for %s", e.name(from), e.name(to), stall), func() { e.cluster.Stall(from, to, stall) })
		<-time.After(between(e.rng, 0, 300*time.Millisecond))
	}
}

func (e *episode) eachOther(id string, do func(other string)) {
	for _, other := range e.members {
		if other != id {
			do(other)
		}
	}
}
