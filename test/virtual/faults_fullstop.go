package virtual

import (
	"slices"
	"sync"
)

// stopCluster ends all processes, and starts enough of them to serve. The others stay away until
// progress has been judged.
func stopCluster(e *episode) {
	e.absent = e.chooseVictims()
	ids := e.shuffled(e.members)
	oneOf(e.rng, e.stopTogether, e.stopTogether, e.stopInTurn, e.killTogether, e.powerOffTogether)(ids)
	for _, id := range ids {
		if slices.Contains(e.absent, id) {
			e.afterService("start "+id, func() { e.restart(id) })
		} else {
			e.restartLater(id)
		}
	}
}

// stopTogether shuts nodes down concurrently, like a SIGTERM to all of them.
func (e *episode) stopTogether(ids []string) {
	e.now("stop "+list(ids), func() {
		var stops sync.WaitGroup
		for _, id := range ids {
			stops.Go(func() { _ = e.cluster.Store(id).Close() }) // Stop reports the error below
		}
		stops.Wait()
		for _, id := range ids {
			e.cluster.Stop(id)
		}
	})
}

func (e *episode) stopInTurn(ids []string) {
	for _, id := range ids {
		e.now("stop "+e.name(id), func() { e.cluster.Stop(id) })
	}
}

func (e *episode) killTogether(ids []string) {
	e.now("kill "+list(ids), func() {
		for _, id := range ids {
			e.cluster.Pause(id) // a kill can take time, in which the others must not fail over
		}
		for _, id := range ids {
			e.kill(id)
		}
		for _, id := range ids {
			e.cluster.Resume(id)
		}
	})
}

func (e *episode) powerOffTogether(ids []string) { e.strike("powercut", ids...) }
