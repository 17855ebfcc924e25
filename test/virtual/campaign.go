// Package virtual runs campaigns on whole clusters in one process, on virtual time.
//
// A seed chooses a cluster of 3 to 24 nodes, and some episodes of faults. Clients use every feature
// through every way in meanwhile. The checkers of the load tester judge safety. Progress is judged
// after each episode: every partition must be served within [servedWithin], and the cluster must
// become healthy. README.md in this directory explains how to run and repeat campaigns.
package virtual

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	// servedWithin is how soon after the end of the faults every key must be served.
	servedWithin = 10 * time.Second
	// healthyWithin is how soon all copies must be in sync and in their places.
	healthyWithin = 2 * time.Minute
	// requestWithin limits one operation of a client.
	requestWithin = 4 * time.Second
	// slowestClock and fastestClock are the limits for the rate of a clock.
	slowestClock, fastestClock = 0.99, 1.01
)

// campaign is one run. Only the goroutine of the test uses rng and changes the cluster.
type campaign struct {
	t     *testing.T
	seed  uint64
	rng   *rand.Rand
	shape shape
	story *story

	*fleet
	pulse *pulse
	// client has the rights of a user, and waits for failovers.
	client *client.Client

	// loading ends when the workloads must stop, and workers counts their goroutines.
	loading     context.Context
	stopLoading context.CancelFunc
	workers     sync.WaitGroup
	recorded    *recordedLoad
	// troubledFor is the total length of the episodes so far.
	troubledFor time.Duration
	// archive is nil unless the campaign is compound.
	archive *archive
	// finalChecks are what the workloads check at the end.
	finalChecks []func(context.Context)
}

// Run runs the campaign of a seed, and fails the test with its story if it finds anything. The cluster
// has some nodes, or with 0 as many as the seed chooses. If virtual time stands still for the real
// time patience, Run ends the process with that story.
func Run(t *testing.T, seed uint64, nodes int, patience time.Duration) {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 0))
	shape := chooseShape(rng)
	shape.longDelay = seed%2 == 0
	if isCompound(seed) {
		shape.makeCompound(rng)
	}
	if nodes != 0 {
		shape.resize(nodes)
	}
	story := newStory(seed, shape)
	watchdog := startWatchdog(patience, story.abort)
	defer watchdog.stop()
	synctest.Test(t, func(t *testing.T) {
		watchdog.follow(t)
		c := &campaign{t: t, seed: seed, rng: rng, shape: shape, story: story, pulse: newPulse()}
		c.run()
	})
}

func (c *campaign) run() {
	c.story.begin()
	c.t.Cleanup(func() { c.story.report(c.t) })
	c.fleet = newFleet(c.t, c.shape, c.story)
	if c.shape.drift {
		for _, id := range c.members {
			c.cluster.Clock(id).SetRate(oneOf(c.rng, slowestClock, fastestClock))
		}
	}
	c.client = c.newClient(servedWithin)
	if c.shape.slowCopies {
		c.writeBallast()
	}
	if c.shape.compound {
		c.startArchive()
	}
	c.startWorkloads()
	for number := range c.shape.episodes {
		c.rest()
		c.runEpisode(number == c.shape.episodes-1)
	}
	c.judgeSafety()
	if c.shape.compound && !c.story.failed() {
		c.runDisaster()
	}
}

// rest lets the load run without faults. Some rests last until the stores have written to Badger.
func (c *campaign) rest() {
	if c.rng.IntN(20) == 0 {
		c.story.tell("35 quiet seconds pass")
		<-time.After(35 * time.Second)
	}
	c.pulse.beat()
	<-time.After(between(c.rng, 50*time.Millisecond, 500*time.Millisecond))
}

// judgeSafety runs the checks that need a healthy cluster without load.
func (c *campaign) judgeSafety() {
	c.workers.Wait()
	ctx, cancel := context.WithTimeout(c.t.Context(), healthyWithin)
	defer cancel()
	for _, finalCheck := range c.finalChecks {
		finalCheck(ctx)
	}
	c.verifyReplicas()
	c.forbidCertainLosses()
	c.story.add(c.logs.findings()...)
}

// verifyReplicas reports replicas that are corrupt or differ. The cluster must be healthy.
//
// A healthy cluster may plan further moves a moment later, and release a replica during the comparison. That
// decides nothing, so the comparison runs once more after those moves.
func (c *campaign) verifyReplicas() {
	mapVersion := c.cluster.Map().Version
	found := c.compareReplicas()
	isDecided := func(f check.Finding) bool { return f.Kind != check.Undecided }
	onlyUndecided := len(found) > 0 && !slices.ContainsFunc(found, isDecided)
	if onlyUndecided && c.cluster.Map().Version != mapVersion {
		c.cluster.WaitHealthy()
		found = c.compareReplicas()
	}
	c.story.add(found...)
}

func (c *campaign) compareReplicas() []check.Finding {
	ctx, cancel := context.WithTimeout(c.t.Context(), healthyWithin)
	defer cancel()
	return check.Copies(ctx, c.adminClient(), c.shape.partitions)
}

// between returns a random duration from low to high.
func between(rng *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(rng.Int64N(int64(high-low)+1))
}

// oneOf returns a random element.
func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }
