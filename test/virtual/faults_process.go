package virtual

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// powerOffMany takes the power from a zone, or from all nodes.
func powerOffMany(e *episode) {
	ids := e.free()
	if zone := e.cluster.Node(ids[0]).Self().Zone; zone != "" && e.rng.IntN(2) == 0 {
		ids = e.inZone(ids, zone)
	}
	e.taken = append(e.taken, ids...)
	e.powerOffTogether(ids)
	for _, id := range ids {
		e.restartLater(id)
	}
}

func (e *episode) inZone(ids []string, zone string) (found []string) {
	for _, id := range ids {
		if e.cluster.Node(id).Self().Zone == zone {
			found = append(found, id)
		}
	}
	return found
}

func stopNode(e *episode) {
	id := e.take()
	e.now("stop "+e.name(id), func() { e.cluster.Stop(id) })
	e.restartLater(id)
}

func (e *episode) restartLater(id string) { e.later("start "+id, func() { e.restart(id) }) }

// crashRepeatedly takes the power from a node again and again, also while it still recovers.
func crashRepeatedly(e *episode) {
	id := e.take()
	for range 3 {
		e.bounce("powercut", id)
		<-time.After(oneOf(e.rng, 0, between(e.rng, 0, 300*time.Millisecond), between(e.rng, 0, 2*time.Second)))
	}
}

// chasePrimaries kills the primary of a partition, and then each successor as soon as the map names it.
func chasePrimaries(e *episode) {
	partition := e.rng.IntN(e.shape.partitions)
	for range 3 {
		id, found := e.awaitPrimary(partition)
		if !found {
			return
		}
		e.taken = append(e.taken, id)
		e.story.tell("%s is the primary of partition-%d", id, partition)
		e.bounce("kill", id)
	}
}

// awaitPrimary waits a few seconds for a primary that no fault has taken.
func (e *episode) awaitPrimary(partition int) (id string, found bool) {
	err := await.Poll(3*time.Second, await.Check(func() bool {
		if m := e.cluster.Map(); m != nil {
			id = m.Partitions[partition].Primary
		}
		return slices.Contains(e.free(), id)
	}))
	return id, err == nil
}

// loseNodeForLong keeps a node away until the others serve without it. Sometimes no program reads
// their logs meanwhile.
func loseNodeForLong(e *episode) {
	id := e.take()
	e.absent = []string{id}
	if e.rng.IntN(2) == 0 {
		e.blockLogs(e.free())
	}
	e.story.tell("%s will stay away", id)
	e.repairs = append(e.repairs, e.strike(oneOf(e.rng, "kill", "powercut", "pause"), id))
}

func (e *episode) blockLogs(ids []string) {
	for _, id := range ids {
		e.story.tell("the log of %s blocks", e.name(id))
		resume := e.process(id).log.block()
		e.t.Cleanup(resume)
		e.afterService("the log of "+id+" is read again", resume)
	}
}

// restartInTurn restarts some nodes one after the other. Each must execute the first write it gets.
func restartInTurn(e *episode) {
	for range minNodes {
		id := e.take()
		e.now("restart "+e.name(id)+", and write through it at once", func() {
			e.cluster.Stop(id)
			e.restart(id)
		})
		if err := e.writeOnce(id); err != nil {
			e.story.found(Unserved, id, "it refuses its first write: %v", err)
		}
		e.demandHealth()
	}
}

// writeOnce sends one write to a node, with a client that repeats nothing.
func (e *episode) writeOnce(id string) error {
	if e.rng.IntN(2) == 0 {
		return e.newRedis(id).Incr(e.t.Context(), "first").Err()
	}
	path := fmt.Sprintf("%sfirst?%s=%s", kvwire.PathKV, kvwire.QueryOp, api.OpIncrement)
	return e.newHTTP(e.t, e.login).call(e.t.Context(), id, http.MethodPost, path, nil, new(api.Result))
}

// startForeignCluster gives the address of a node to an unrelated cluster. Sometimes another node
// dies too, so that a cluster of three keeps the old address in its map.
func startForeignCluster(e *episode) {
	id := e.take()
	if e.rng.IntN(2) == 0 {
		e.strikeUntilEnd("kill", e.take())
	}
	dir := e.otherDir(id)
	e.now("kill "+e.name(id)+", and start another cluster at its address", func() {
		e.kill(id)
		e.nextStart[id] = func(o *clusterkit.Options) {
			o.NodeID = "foreign-" + id // with the same ID, it would join the cluster that calls for it
			o.DataDir = dir
			o.JoinAddr = ""
			o.Bootstrap = true
			o.Config = &clusterkit.Config{PartitionCount: e.shape.partitions, ReplicationFactor: 1, MinInSync: 1}
		}
		e.restart(id)
	})
	e.later("end the other cluster, and start "+id, func() {
		e.kill(id)
		e.restart(id)
	})
}

// otherDir returns the name of a new data directory, on the disk of a node.
func (e *episode) otherDir(id string) string {
	return filepath.Join(e.cluster.Dir(id)+".other", time.Now().Format("150405.000000"))
}

// shiftClock gives one node a wrong time of day. Nothing may depend on it.
func shiftClock(e *episode) {
	e.wrongClock = true
	id := e.anyNode()
	shift := oneOf(e.rng, -24*time.Hour, -5*time.Second, 5*time.Second, 24*time.Hour)
	e.repairs = append(e.repairs, e.strike("clock:jump="+shift.String(), id))
}
