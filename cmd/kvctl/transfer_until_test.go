package main

import (
	"context"
	testflag "flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	untilSeeds     = testflag.Uint64("seeds", 1, "number of campaigns against a continuous backup")
	untilFirstSeed = testflag.Uint64("seed", 1, "seed of the first campaign")
)

const (
	// untilInterval is the time between two cuts. Without a fault, one may be untilSlack late,
	// because the nodes rest after a cut that has waited for transactions.
	untilInterval, untilSlack = time.Second, time.Second
	// untilMaxLag is how old a moment a restore may choose, even in a fault.
	untilMaxLag = untilInterval + 30*time.Second
)

// untilPeriod is a fault, or a line of backup verify.
type untilPeriod struct {
	name     string
	from, to time.Time
}

func (p untilPeriod) overlaps(from, to time.Time) bool { return p.from.Before(to) && p.to.After(from) }

// untilCampaign is a cluster with clients, faults and a continuous backup.
type untilCampaign struct {
	t       *testing.T
	random  *rand.Rand
	cluster *kvtest.Cluster
	// retainBytes applies to the nodes that start next. While idle is set, the clients send nothing.
	retainBytes atomic.Int64
	idle        atomic.Bool

	dir          string
	flags        []string
	killFollower func()

	clients []*orderedClient
	// faults last until the backup is current again. warnings has the stderr of all followers.
	faults, spans []untilPeriod
	warnings      string
}

// Clients write while faults hit the cluster and the backup. Afterward, random moments are restored.
func TestEveryRestoredMomentIsConsistent(t *testing.T) {
	faults, moments := len(untilFaults), 50
	if need.FewCases() {
		faults, moments = 3, 8
	}
	for seed := *untilFirstSeed; seed < *untilFirstSeed+*untilSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := &untilCampaign{random: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir()}
			runInBubble(t, "follow", func(t *testing.T) { c.run(t, seed, faults) })
			if t.Failed() {
				return
			}
			for _, until := range c.chooseTimes(moments) {
				runInBubble(t, until.Format("15:04:05.000"), func(t *testing.T) { c.checkRestore(t, until) })
			}
		})
	}
}

func (c *untilCampaign) run(t *testing.T, seed uint64, faults int) {
	config := threeNodes(4)
	config.Options = func(_ *clusterkit.Options, o *kvstore.Options) { o.LogRetainBytes = c.retainBytes.Load() }
	c.t = t
	c.cluster = kvtest.New(t, config)
	// With request IDs and this timeout, each write takes effect exactly once.
	kv := c.cluster.ClientWith(client.Config{Timeout: time.Minute, RequestIDs: client.OnAllWrites})
	c.clients = newOrderedClients(t, kv, seed)
	c.delayMessages()
	defer c.startClients()()
	c.flags = []string{"--interval", untilInterval.String(), "--full-every", "10s", "--rate", "64KiB"}
	c.startFollower()
	defer func() { c.killFollower() }()
	c.awaitCut()

	var gapsAllowed []untilPeriod
	for _, i := range c.random.Perm(len(untilFaults))[:faults] {
		c.waitUpTo(6 * time.Second)
		fault, nodes, began := untilFaults[i], c.cluster.Nodes(), time.Now()
		fault.inject(c, nodes[c.random.IntN(len(nodes))].Options().NodeID)
		c.delayMessages()
		c.cluster.WaitHealthy()
		c.awaitCut()
		period := untilPeriod{fault.name, began, time.Now()}
		t.Logf("%s: from %s, for %v", fault.name, began.Format(time.TimeOnly), time.Since(began))
		c.faults = append(c.faults, period)
		if fault.mayGap {
			gapsAllowed = append(gapsAllowed, period)
		}
	}
	c.waitUpTo(6 * time.Second)
	c.killFollower()
	t.Log(c.warnings)
	c.spans = c.parseSpans(operatorOf(t, c.cluster).run("backup", "verify", c.dir))
	for _, gap := range c.gaps() {
		from, to := archive.FormatMoment(gap.from), archive.FormatMoment(gap.to)
		if !strings.Contains(c.warnings, "gap: no moment between "+from+" and "+to) {
			t.Errorf("wrong gap from %s to %s: it was not reported", from, to)
		}
		if !anyOverlaps(gapsAllowed, gap.from, gap.to) {
			t.Errorf("wrong gap from %s to %s: an ordinary fault has caused it", from, to)
		}
	}
}

// delayMessages makes each message take time, so that writes fall between the steps of a cut.
func (c *untilCampaign) delayMessages() {
	for _, to := range c.cluster.IDs() {
		for _, from := range append(c.cluster.IDs(), clustertest.Outside) {
			c.cluster.SetDelay(from, to, time.Duration(2+c.random.IntN(3))*time.Millisecond)
		}
	}
}

func (c *untilCampaign) startClients() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	for _, o := range c.clients {
		running.Go(func() {
			for ctx.Err() == nil {
				<-time.After(50 * time.Millisecond)
				if c.idle.Load() {
					continue
				}
				if err := o.next(c.t.Context()); err != nil {
					c.t.Errorf("%s: %v", o.name, err)
					return
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// awaitCut waits until the backup has a cut from after the call.
func (c *untilCampaign) awaitCut() {
	o, began := operatorOf(c.t, c.cluster), time.Now()
	for time.Since(began) < time.Minute {
		<-time.After(untilInterval)
		spans := c.parseSpans(o.try(c.t.Context(), "", "backup", "verify", "--list", c.dir).stdout)
		if len(spans) > 0 && spans[len(spans)-1].to.After(began) {
			return
		}
	}
	c.killFollower()
	c.t.Fatalf("the backup has stored no cut for a minute:\n%s", c.warnings)
}

func (c *untilCampaign) parseSpans(stdout string) (spans []untilPeriod) {
	for line := range strings.Lines(stdout) {
		if words := strings.Fields(line); len(words) == 3 {
			spans = append(spans, untilPeriod{words[0], untilParse(c.t, words[1]), untilParse(c.t, words[2])})
		}
	}
	return spans
}

func (c *untilCampaign) gaps() []untilPeriod {
	return slices.DeleteFunc(slices.Clone(c.spans), func(p untilPeriod) bool { return p.name != "gap" })
}

// chooseTimes returns the ends of all spans, the last instant of each gap, and count random times outside the gaps.
func (c *untilCampaign) chooseTimes(count int) (times []time.Time) {
	first, last := c.spans[0].from, c.spans[len(c.spans)-1].to
	for len(times) < count {
		at := first.Add(time.Duration(c.random.Int64N(int64(last.Sub(first))))).Truncate(time.Millisecond)
		if !anyOverlaps(c.gaps(), at, at) {
			times = append(times, at)
		}
	}
	for _, gap := range c.gaps() {
		times = append(times, gap.from, gap.to.Add(-time.Millisecond), gap.to)
	}
	return append(times, first, last)
}

// checkRestore restores a time into an empty cluster.
func (c *untilCampaign) checkRestore(t *testing.T, until time.Time) {
	<-time.After(time.Until(until) + time.Hour) // each bubble starts at the same time
	cluster := kvtest.New(t, singleNode(1))
	got := operatorOf(t, cluster).try(t.Context(), "", "restore", c.dir, "--until", archive.FormatMoment(until))
	store := readNumbers(t, cluster.Client())
	if got.code != session.ExitOK {
		if !anyOverlaps(c.gaps(), until, until) || !strings.Contains(got.stderr, "gap") || len(store) > 0 {
			t.Errorf("wrong restore: it has failed, but not because of a listed gap: %+v", got)
		}
		return
	}
	printed, _, _ := strings.Cut(strings.TrimPrefix(got.stdout, "Restoring the store as it was at "), ".\n")
	moment := untilParse(t, printed)
	maxLag := untilInterval + untilSlack
	if anyOverlaps(c.faults, moment, until) {
		maxLag = untilMaxLag
	}
	if lag := until.Sub(moment); lag < 0 || lag > maxLag {
		t.Errorf("wrong restore: its moment is %v before the requested time, want 0 to %v", lag, maxLag)
	}
	if sum := store.sum("account"); sum != untilAccounts*untilBalance {
		t.Errorf("wrong restore of %s: the sum of the accounts is %d", printed, sum)
	}
	for _, o := range c.clients {
		if err := o.check(store, moment); err != nil {
			t.Errorf("wrong restore of %s: %v", printed, err)
		}
	}
}

func anyOverlaps(periods []untilPeriod, from, to time.Time) bool {
	return slices.ContainsFunc(periods, func(p untilPeriod) bool { return p.overlaps(from, to) })
}

func untilParse(t *testing.T, text string) time.Time {
	moment, err := time.Parse(time.RFC3339, text)
	must(t, "parse a moment", err)
	return moment
}
