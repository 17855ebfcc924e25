package copier_test

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	seeds     = flag.Int("seeds", 20, "number of campaigns")
	firstSeed = flag.Uint64("seed", 1, "seed of the first campaign")
)

// TestCopiesSurviveRandomFaults joins, kills, pauses, cuts off and decommissions nodes during copies, under
// writes and deletions. At all times, each complete copy must have every acknowledged write.
func TestCopiesSurviveRandomFaults(t *testing.T) {
	count := *seeds
	if need.FewCases() {
		count = 1
	}
	for seed := *firstSeed; seed < *firstSeed+uint64(count); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { runCampaign(t, seed) })
		})
	}
}

const (
	campaignKeys = 800
	writers      = 4
	faults       = 10
)

type campaign struct {
	*world
	random *rand.Rand
	added  int

	mu sync.Mutex
	// acknowledged has the last acknowledged write of each key.
	acknowledged map[string]write
	writes       int
}

func runCampaign(t *testing.T, seed uint64) {
	c := &campaign{random: rand.New(rand.NewPCG(seed, 0)), acknowledged: map[string]write{}, added: 4}
	c.world = newWorld(t, clustertest.Config{
		Nodes:   c.added,
		Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: 2 + int(seed%2)},
		Options: func(o *clusterkit.Options) { o.Logger = slog.New(slog.DiscardHandler) },
	}, nil)
	for _, filled := range c.fill(campaignKeys, 1200) {
		c.acknowledged[filled.Item.Key] = filled
	}
	c.throttle(slowest)

	ctx, stop := context.WithCancel(t.Context())
	var background sync.WaitGroup
	defer background.Wait()
	defer stop()
	for writer := range writers {
		background.Go(func() { c.keepWriting(ctx, writer, rand.New(rand.NewPCG(seed, uint64(writer+1)))) })
	}
	background.Go(func() {
		for ctx.Err() == nil && !t.Failed() {
			c.checkCompleteCopies()
			<-time.After(250 * time.Millisecond)
		}
	})
	for range faults {
		c.strike()
	}
	stop()
	background.Wait()

	c.WaitReady()
	c.WaitHealthy()
	c.checkCompleteCopies()
	c.Eventually("the deletion of what has moved away", c.holdOnlyTheirPartitions)
	if c.writes < 200 {
		t.Errorf("only %d writes were acknowledged", c.writes)
	}
}

// keepWriting writes and deletes the keys of one writer.
func (c *campaign) keepWriting(ctx context.Context, writer int, random *rand.Rand) {
	for n := 0; ctx.Err() == nil; n++ {
		item := clusterkit.Item{Key: keyOf(random.IntN(campaignKeys/writers)*writers + writer), Deleted: random.IntN(4) == 0}
		if !item.Deleted {
			item.Value = fmt.Appendf(nil, "%1200d", n)
		}
		if written, err := c.write(item); err == nil {
			c.mu.Lock()
			c.acknowledged[item.Key] = written
			c.writes++
			c.mu.Unlock()
		}
		<-time.After(time.Duration(random.IntN(400)) * time.Millisecond)
	}
}

// checkCompleteCopies compares each in-sync copy with the acknowledged writes. A key may also have a
// later write, whose outcome is unknown.
func (c *campaign) checkCompleteCopies() {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.Map()
	if m == nil {
		return
	}
	// Only a node with a lease knows that its copy has not left the set.
	isCertain := func(partition int, member clusterkit.Member) bool {
		ck := c.Node(member.Node)
		return ck != nil && ck.HoldsLease() && ck.Map().Partitions[partition].IsInSync(member)
	}
	for i, p := range m.Partitions {
		for _, member := range p.InSync {
			items := c.diskOf(member.Store).items(p.ID)
			for key, want := range c.acknowledged {
				got := items[key]
				if want.PartitionID != p.ID || sameItem(got, want.Item) || got.Version.After(want.Item.Version) {
					continue
				}
				if isCertain(i, member) && c.Map().Partitions[i].IsInSync(member) {
					c.t.Errorf("the complete copy of %s on %s has %s in version %v, want %v, deleted: %t", p.ID, member.Node, key, got.Version, want.Item.Version, want.Item.Deleted)
				}
				break
			}
		}
	}
}

func (c *campaign) holdOnlyTheirPartitions() bool {
	for _, ck := range c.Nodes() {
		for _, p := range c.Map().Partitions {
			if _, member := p.MemberOf(ck.GetMyNodeID()); !member && len(c.diskOf(ck.StoreID()).items(p.ID)) > 0 {
				return false
			}
		}
	}
	return true
}

func (c *campaign) wait(upTo time.Duration) {
	<-time.After(time.Duration(c.random.Int64N(int64(upTo))))
}

func (c *campaign) anyNode() *clusterkit.ClusterKit {
	nodes := c.Nodes()
	return nodes[c.random.IntN(len(nodes))]
}

// victim returns the source or the target of a copy in progress, or else any node.
func (c *campaign) victim() string {
	var involved []string
	for _, r := range c.reports(c.anyNode().GetMyNodeID()) {
		if r.Bytes > 0 && c.Node(r.Source) != nil {
			involved = append(involved, r.Source, r.Node)
		}
	}
	if len(involved) == 0 {
		return c.anyNode().GetMyNodeID()
	}
	return involved[c.random.IntN(len(involved))]
}

// strike starts moves unless there are some, and injects one fault.
func (c *campaign) strike() {
	c.WaitReady()
	if len(c.Map().Moves()) == 0 {
		c.changeNodes()
	}
	c.wait(5 * time.Second)
	victim := c.victim()
	switch fault := c.random.IntN(7); fault {
	case 0, 1:
		c.t.Log("kill", victim)
		c.Kill(victim)
		c.wait(8 * time.Second)
		c.Restart(victim)
	case 2:
		c.t.Log("stop", victim)
		c.Stop(victim)
		c.wait(2 * time.Second)
		c.Restart(victim)
	case 3:
		c.t.Log("pause", victim)
		c.Pause(victim)
		c.wait(4 * time.Second)
		c.Resume(victim)
	case 4:
		c.t.Log("isolate", victim)
		c.Isolate(victim)
		c.wait(4 * time.Second)
		c.Heal()
	default:
		c.t.Log("pause moves, and cancel them:", fault == 6)
		c.retry(func(ck *clusterkit.ClusterKit) error { return ck.PauseMoves(c.t.Context()) })
		if fault == 6 {
			c.retry(func(ck *clusterkit.ClusterKit) error { return ck.CancelMoves(c.t.Context()) })
		}
		c.wait(4 * time.Second)
		c.retry(func(ck *clusterkit.ClusterKit) error { return ck.ResumeMoves(c.t.Context()) })
	}
}

func (c *campaign) retry(change func(*clusterkit.ClusterKit) error) {
	c.Eventually("a change of the cluster", func() bool { return change(c.anyNode()) == nil })
}

// changeNodes takes the next step of a decommission, or else lets a node join, or begins a decommission.
func (c *campaign) changeNodes() {
	nodes := c.Map().Nodes
	if i := slices.IndexFunc(nodes, func(n clusterkit.Node) bool { return n.Draining }); i >= 0 {
		c.t.Log("decommission", nodes[i].ID)
		leaving := c.Node(nodes[i].ID)
		c.Eventually("the decommission", func() bool {
			return leaving.Err() != nil || c.anyNode().Decommission(c.t.Context(), nodes[i].ID) == nil
		})
		c.Stop(nodes[i].ID)
	}
	if len(c.Nodes()) > 3 && c.random.IntN(2) == 0 {
		id := c.anyNode().GetMyNodeID()
		c.t.Log("drain", id)
		c.retry(func(ck *clusterkit.ClusterKit) error { return ck.Drain(c.t.Context(), id) })
		return
	}
	c.added++
	c.t.Log("add node", c.added)
	c.Add(fmt.Sprint("node-", c.added))
	c.WaitReady()
}
