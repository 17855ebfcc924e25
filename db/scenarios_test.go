package db_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// scenario injects faults into a healthy cluster. When it returns, all nodes are running and connected.
type scenario struct {
	name string
	// weight is its share of the draws.
	weight int
	play   func(*campaign)
}

var scenarios = []scenario{
	{"single fault", 4, (*campaign).strike},
	{"overlapping faults", 4, (*campaign).overlapFaults},
	{"short absences", 2, (*campaign).takeTurnsAway},
	{"long pause", 2, (*campaign).pausePrimary},
	{"last follower fails", 1, (*campaign).failLastFollower},
	{"evicted reader", 2, (*campaign).evictReader},
	{"degraded node", 2, (*campaign).degradeNode},
	{"late commits", 2, (*campaign).commitLate},
	{"bit flip", 1, (*campaign).flipBit},
	{"full stop", 1, func(c *campaign) { c.stopAll(keepFile) }},
	{"lost file", 1, func(c *campaign) { c.stopAll(loseFile) }},
	{"older file", 1, func(c *campaign) { c.stopAll(revertFile) }},
	{"older queue", 2, (*campaign).revertQueue},
	{"repeated crashes", 2, (*campaign).crashRepeatedly},
}

// drawable returns the scenarios that match the flag -fault, each as often as its weight says. Data in
// memory survive only one fault at a time.
func drawable(volatile bool) (candidates []scenario) {
	for _, s := range scenarios {
		isSurvivable := !volatile || s.name == "single fault" || s.name == "repeated crashes"
		if isSurvivable && strings.Contains(s.name, *onlyFault) {
			candidates = append(candidates, slices.Repeat([]scenario{s}, s.weight)...)
		}
	}
	return candidates
}

func (c *campaign) playScenario() {
	candidates := drawable(c.volatile)
	if len(candidates) == 0 {
		c.t.Fatalf("-fault %q matches no scenario", *onlyFault)
	}
	drawn := candidates[c.random.IntN(len(candidates))]
	c.note(drawn.name)
	drawn.play(c)
}

func (c *campaign) note(words ...any) {
	c.t.Helper()
	c.t.Log(time.Now().Format("15:04:05.000"), words)
}

func (c *campaign) shuffled(ids []string) []string {
	ids = slices.Clone(ids)
	c.random.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids
}

// drawReplicas returns the nodes of a random partition.
func (c *campaign) drawReplicas() (primary string, followers []string) {
	planned := c.Map().Partitions[c.random.IntN(c.partitions)].Desired
	return planned[0], c.shuffled(planned[1:])
}

// strike injects one fault, often together with a broken disk.
func (c *campaign) strike() {
	ids := c.shuffled(c.IDs())
	victim, other := ids[0], ids[1]
	fault := []string{"kill", "kill", "kill two", "pause", "isolate", "cut", "rolling restart", "move", "disks", "stop"}[c.random.IntN(10)]
	c.note(fault, victim, other)

	// Data in memory survive only one failure at a time, but a planned stop is none.
	if !c.volatile && fault != "rolling restart" && c.random.IntN(2) == 0 {
		c.breakDisk(ids[c.random.IntN(len(ids))])
		c.pause(400 * time.Millisecond)
	}
	switch fault {
	case "kill", "kill two":
		c.Kill(victim)
		c.pause(3 * time.Second)
		if fault == "kill two" && !c.volatile {
			c.PowerOff(other)
			c.Restart(other)
		}
		c.Restart(victim)
	case "stop":
		c.disk(ids[c.random.IntN(2)]).set([]diskFault{{full: true}, {torn: true}, {hangs: true}}[c.random.IntN(3)])
		c.pause(4 * time.Second)
		c.Stop(victim)
		c.Restart(victim)
	case "pause":
		c.Pause(victim)
		c.pause(4 * time.Second)
		c.Resume(victim)
	case "isolate":
		c.Isolate(victim)
	case "cut":
		c.CutOneWay(victim, other)
	case "rolling restart":
		for _, id := range ids {
			c.stopInTime(id)
			c.Restart(id)
			c.awaitReadyz(id)
		}
	case "move":
		p := c.Map().Partitions[c.random.IntN(c.partitions)]
		move := clusterkit.Relocation{Primary: victim}
		if !slices.Contains(p.Desired, victim) {
			move.From, move.To = p.Desired[0], victim
		}
		_, _ = c.Node(victim).Relocate(c.t.Context(), p.Index, move) // a rejected move is no fault
	case "disks":
		c.breakDisk(victim)
		c.breakDisk(other)
	}
	c.pause(5 * time.Second)
	c.Heal()
}

// crashRepeatedly kills one node at a time, like a supervisor that knows only /readyz. The early
// victims are on probation when the last one dies.
func (c *campaign) crashRepeatedly() {
	ids := c.shuffled(c.IDs())
	last, early := ids[0], ids[1:]
	victims := append(c.shuffled(slices.Repeat(early, 2+c.random.IntN(2))), last)
	c.note("kill", victims)
	for _, id := range victims {
		c.Kill(id)
		c.pause(time.Second)
		c.Restart(id)
		for _, id := range ids {
			c.awaitReadyz(id)
		}
	}
}

// degradeNode lets a node half work until the others do without it. Then another node often fails.
func (c *campaign) degradeNode() {
	ids := c.shuffled(c.IDs())
	victim, other := ids[0], ids[1]
	fault := []string{"slow storage", "full disk", "hangs"}[c.random.IntN(3)]
	c.note(fault, victim, other)
	switch fault {
	case "slow storage":
		c.disk(victim).set(diskFault{delay: 100 * time.Millisecond})
	case "full disk":
		c.disk(victim).set(diskFault{full: true})
	default:
		for range 3 {
			c.Pause(victim)
			<-time.After(3 * time.Second)
			c.Resume(victim)
			<-time.After(2 * time.Second)
		}
	}
	<-time.After(7 * time.Second)
	if c.random.IntN(2) == 0 {
		c.Kill(other)
		c.pause(4 * time.Second)
		c.Restart(other)
	}
}

func (c *campaign) breakDisk(nodeID string) {
	fault := []diskFault{{full: true}, {torn: true}, {hangs: true}, {readHangs: true}, {unreadable: true}, {delay: 2 * time.Second}, {late: 2 * time.Second}}[c.random.IntN(7)]
	c.t.Logf("the disk of %s: %+v", nodeID, fault)
	c.disk(nodeID).set(fault)
}

// overlapFaults gives two or three nodes one fault each, and ends the faults in any order.
func (c *campaign) overlapFaults() {
	victims := c.shuffled(c.IDs())[:2+c.random.IntN(2)]
	ends := map[string]func(){}
	for _, id := range victims {
		ends[id] = c.beginFault(id)
		c.pause([]time.Duration{200 * time.Millisecond, 3 * time.Second}[c.random.IntN(2)])
	}
	for _, id := range c.shuffled(victims) {
		c.pause(4 * time.Second)
		c.note("end the fault of", id)
		ends[id]()
	}
}

func (c *campaign) beginFault(id string) (end func()) {
	fault := []string{"kill", "power off", "stop", "pause", "isolate", "disk", "disk", "disk"}[c.random.IntN(8)]
	c.note(fault, id)
	switch fault {
	case "kill":
		c.Kill(id)
	case "power off":
		c.PowerOff(id)
	case "stop":
		c.Stop(id)
	case "pause":
		c.Pause(id)
		return func() { c.Resume(id) }
	case "isolate":
		c.Isolate(id)
		return c.Heal
	case "disk":
		c.breakDisk(id)
		return func() { c.disk(id).set(diskFault{}) }
	}
	return func() { c.Restart(id) }
}

// takeTurnsAway lets each node miss a few writes. One may leave before the last one has caught up.
func (c *campaign) takeTurnsAway() {
	for _, id := range c.shuffled(c.IDs()) {
		end := c.beginFault(id)
		c.pause(3 * time.Second)
		end()
		c.pause(3 * time.Second)
	}
}

// pausePrimary pauses a primary while a follower's disk is full. If that follower is elected, it has
// to step down, so the pause spans several epochs.
func (c *campaign) pausePrimary() {
	primary, followers := c.drawReplicas()
	c.note("pause", primary, "and fill the disk of", followers[0])
	c.watched.Store(c.db(primary))
	defer c.watched.Store(nil)
	resumes := time.Now().Add(3*time.Second + c.upTo(3*time.Second))
	c.disk(followers[0]).set(diskFault{full: true})
	c.disk(primary).set(diskFault{pausesUntil: resumes.Add(c.upTo(time.Second)), delay: 100 * time.Millisecond})
	c.pause(time.Second)
	c.Pause(primary)
	<-time.After(time.Until(resumes))
	c.Resume(primary)
	<-time.After(time.Second)
}

// failLastFollower fills the disk of a follower that MinInSync may not let the primary evict.
func (c *campaign) failLastFollower() {
	primary, followers := c.drawReplicas()
	c.watched.Store(c.db(primary))
	defer c.watched.Store(nil)
	for _, id := range followers[1:] {
		c.Stop(id)
		defer c.Restart(id)
	}
	for range 4 {
		c.disk(followers[0]).set(diskFault{full: true})
		c.pause(3 * time.Second)
		c.repairDisks()
		c.pause(time.Second)
	}
}

// evictReader cuts a follower off while its primary is about to evict it for a full disk. The follower
// keeps its read lease and its outdated map for a moment, and reads each key that was just written.
func (c *campaign) evictReader() {
	primary, followers := c.drawReplicas()
	reader := followers[0]
	c.note("fill the disk of", reader, "and isolate it")
	c.disk(reader).set(diskFault{full: true})
	isolation := time.AfterFunc(100*time.Millisecond+c.upTo(100*time.Millisecond), func() { c.Isolate(reader) })
	defer c.Heal()
	defer isolation.Stop()
	for end := time.Now().Add(time.Second); time.Now().Before(end); c.pause(10 * time.Millisecond) {
		write := model.Step{Key: keyOf(c.random.IntN(c.newestKey() + 1)), Action: model.Set, Data: fmt.Sprint(c.random.Uint32())}
		c.history.record(c.t, func() (model.Step, error) { return write, c.put(primary, write.Key, write.Data) })
		ctx, cancel := context.WithTimeout(c.t.Context(), 20*time.Millisecond)
		c.history.record(c.t, func() (model.Step, error) {
			item, _, err := c.db(reader).Read(ctx, write.Key)
			return readStep(write.Key, string(item.Value)), err
		})
		cancel()
	}
}

// commitLate lets the stores of some nodes time out for a moment. One of them may restart before the commits.
func (c *campaign) commitLate() {
	ids := c.shuffled(c.IDs())
	victims := ids[:1+c.random.IntN(len(ids))]
	c.note("on", victims)
	for _, id := range victims {
		c.disk(id).set(diskFault{late: c.upTo(6 * time.Second)})
	}
	c.pause(600 * time.Millisecond)
	c.repairDisks()
	if c.random.IntN(2) == 0 {
		c.pause(2 * time.Second)
		c.note("kill", victims[0])
		c.Kill(victims[0])
		c.Restart(victims[0])
	}
	c.pause(6 * time.Second)
}

// flipBit corrupts a value on one node while another one catches up.
func (c *campaign) flipBit() {
	if c.replicas < 3 { // only a majority shows which value is intact
		return
	}
	c.awaitGoodLinks()
	ids := c.shuffled(c.IDs())
	c.note("corrupt", ids[0], "and restart", ids[1])
	c.Stop(ids[1])
	c.disk(ids[0]).corrupt(coldKey)
	c.Restart(ids[1])
	c.WaitHealthy()
	for partition := range c.partitions {
		c.Eventually("a verification", func() bool { return c.tryVerify(c.t.Context(), ids[0], partition) })
	}
}

// fileFault is what happens to the database file of a stopped node. Its DataDir stays intact.
type fileFault int

const (
	keepFile fileFault = iota
	loseFile
	revertFile
)

// stopAll stops all nodes, and at first restarts all but one. No replica misses a write, so any
// intact replica must be enough to serve reads.
func (c *campaign) stopAll(fault fileFault) {
	victim := c.shuffled(c.IDs())[0]
	victimDisk := c.disk(victim)
	olderFile := victimDisk.copyFile()
	c.awaitGoodLinks()
	if c.random.IntN(2) == 0 {
		c.note("power off all nodes")
		c.PowerOff(c.IDs()...)
	} else {
		c.whileIdle(func() {
			ids := c.shuffled(c.IDs())
			c.note("stop", ids)
			c.endAll(c.Stop, 0, ids...)
		})
	}
	switch fault {
	case loseFile:
		victimDisk.replaceFile(databaseFile{})
	case revertFile:
		victimDisk.replaceFile(olderFile)
	}

	ids := c.shuffled(c.IDs())
	last, first := ids[0], ids[1:]
	c.note("start", first, "and then", last, "with the victim", victim)
	for _, id := range first {
		c.Restart(id)
		c.pause(time.Second)
	}
	if fault == keepFile || victim == last || c.replicas > 2 {
		c.expectProgress("read", func(key string) error {
			_, _, err := c.db(first[0]).Read(c.t.Context(), key)
			return err
		})
	}
	c.pause(5 * time.Second)
	c.Restart(last)
}

func (c *campaign) whileIdle(do func()) {
	c.must(c.calls.Acquire(c.t.Context(), clients))
	defer c.calls.Release(clients)
	<-time.After(10 * time.Second) // for the writes whose callers have given up, and for late commits
	do()
}

// revertQueue gives one node a file with jobs that were deleted long ago. No later value is left, so
// the file lacks nothing that the other nodes have.
func (c *campaign) revertQueue() {
	ids := c.shuffled(c.IDs())
	victim := c.disk(ids[len(ids)-1])
	jobs := 50 + c.random.IntN(300)
	c.awaitGoodLinks()
	c.whileIdle(func() {
		olderFile := c.workOffQueue(victim, jobs)
		ending := []string{"stop", "kill", "power off"}[c.random.IntN(3)]
		c.note(ending, ids, "with", jobs, "jobs")
		c.endAll(endings[ending](c.world), 0, ids...)
		victim.replaceFile(olderFile)
		for _, id := range c.shuffled(ids) {
			c.Restart(id)
			c.pause(time.Second)
		}
		c.WaitHealthy()
		c.expectNoJobs(jobs)
	})
}
