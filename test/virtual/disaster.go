package virtual

import (
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// disaster is the last episode of a compound campaign. All nodes go down, up to two lose data, and
// one may return late. The cluster may continue without the writes that only the late node has, so
// the archive is the only workload.
//
// Invariant: each partition keeps an intact in-sync replica, which has every acknowledged write.
type disaster struct {
	*episode
	// survivor keeps its data, and may return late.
	survivor string
	// suspects are the nodes that may lose data, and images has the snapshots of their volumes.
	suspects []string
	images   map[string]*testdisk.Image
	// lastMap is the newest map that a node had when it went down.
	lastMap *clusterkit.Map
	// damaged are the nodes that have lost data.
	damaged []string
}

func (c *campaign) runDisaster() {
	c.story.tell("a disaster begins")
	d := &disaster{episode: &episode{campaign: c}, images: map[string]*testdisk.Image{}, lastMap: c.cluster.Map()}
	replicas := d.replicasOf(d.rng.IntN(d.shape.partitions))
	d.survivor = replicas[0]
	d.suspects = replicas[1:]
	d.goDown()
	d.damageDisks()
	d.comeBack()
	d.demandHealth()
	d.judgeLosses()
	d.verifyReplicas()
}

// goDown takes the snapshots, and ends all processes. One suspect often fails before the others, so
// that its replicas are stale. Keys are written between these steps.
func (d *disaster) goDown() {
	var steps []func()
	for i, id := range d.suspects {
		if i > 0 && d.rng.IntN(3) > 0 {
			steps = append(steps, func() { d.failEarly(id) })
		} else {
			steps = append(steps, func() { d.images[id] = d.snapshotVolume(id) })
		}
	}
	for _, i := range d.rng.Perm(len(steps)) {
		steps[i]()
		d.write()
	}
	last := d.serving()
	if d.rng.IntN(5) == 0 {
		// The survivor keeps its memory, and stays in the in-sync sets unless the others stop slowly.
		d.strike("pause", d.survivor)
		last = without(last, d.survivor)
	}
	d.end(last)
}

// failEarly ends or pauses a suspect. A paused one still trusts its logs when it returns.
func (d *disaster) failEarly(id string) {
	if d.rng.IntN(3) > 0 {
		d.end([]string{id})
		return
	}
	d.strike("pause", id)
	d.absent = append(d.absent, id)
}

// end ends the processes of some nodes, cleanly or not.
func (d *disaster) end(ids []string) {
	nodes := d.cluster.Nodes()
	oneOf(d.rng, d.stopTogether, d.killTogether, d.powerOffTogether)(ids)
	for _, node := range nodes {
		if m := node.Map(); m != nil && m.Version > d.lastMap.Version {
			d.lastMap = m
		}
	}
}

// write writes a few keys to each partition that is available.
func (d *disaster) write() {
	kv := d.cluster.Store(oneOf(d.rng, d.serving()...)).Client()
	for range 1 + d.rng.IntN(3) {
		if d.archive.writeRound(d.t.Context(), kv) != nil {
			d.story.tell("write archive/%d, which some partitions do not acknowledge", d.archive.rounds)
			return
		}
		d.story.tell("write archive/%d", d.archive.rounds)
	}
}

// damageDisks restores the snapshots. The first suspect may lose its disk instead: a second empty
// disk could cost Raft its quorum.
func (d *disaster) damageDisks() {
	for i, id := range d.suspects {
		if d.images[id] == nil || !d.mayDamage(id) {
			continue
		}
		d.damaged = append(d.damaged, id)
		if i == 0 && d.rng.IntN(5) == 0 {
			d.story.tell("empty the disk of %s", id)
			d.cluster.Wipe(id)
		} else {
			d.restoreVolume(id, d.images[id])
		}
	}
}

// mayDamage reports whether each partition has an intact in-sync replica on another node.
func (d *disaster) mayDamage(id string) bool {
	staysIntact := func(m clusterkit.Member) bool { return m.Node != id && !slices.Contains(d.damaged, m.Node) }
	for _, p := range d.lastMap.Partitions {
		if !slices.ContainsFunc(p.InSync, staysIntact) {
			return false
		}
	}
	return true
}

// comeBack starts all nodes. The survivor may be late enough for the others to elect a Raft leader,
// to stop waiting for its replicas, or to replace them.
func (d *disaster) comeBack() {
	for _, id := range d.shuffled(d.members) {
		switch {
		case slices.Contains(d.absent, id):
			d.now("resume "+id, func() { d.cluster.Resume(id) })
		case id != d.survivor:
			d.now("start "+id, func() { d.restart(id) })
		}
	}
	d.absent = nil
	if delay := oneOf(d.rng, 0, 8*time.Second, 45*time.Second, 45*time.Second, 75*time.Second); delay > 0 {
		d.absent = []string{d.survivor}
		<-time.After(delay)
		if d.rng.IntN(3) > 0 {
			d.write()
		}
	}
	if d.cluster.Node(d.survivor) == nil {
		d.now("start "+d.survivor, func() { d.restart(d.survivor) })
	} else {
		d.resumeSurvivor()
	}
}

// resumeSurvivor ends the pause. The node exits if the others have forgotten Raft entries that it
// has applied, and its supervisor then restarts it.
func (d *disaster) resumeSurvivor() {
	node := d.cluster.Node(d.survivor)
	d.now("resume "+d.survivor, func() { d.cluster.Resume(d.survivor) })
	select {
	case <-node.Done():
	case <-time.After(servedWithin):
		return
	}
	if len(d.damaged) == 0 || !strings.Contains(node.Err().Error(), "restart this node") {
		d.fail(check.Crashed, d.survivor, "it has ended by itself: %v", node.Err())
	}
	d.now("restart "+d.survivor+", which has exited", func() {
		d.kill(d.survivor)
		d.restart(d.survivor)
	})
}
