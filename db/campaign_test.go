package db_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

var (
	seeds     = flag.Int("seeds", 12, "number of campaigns")
	firstSeed = flag.Uint64("seed", 1, "seed of the first campaign")
	onlyFault = flag.String("fault", "", "draw only the scenarios whose names contain this text")
)

// TestADBSurvivesRandomFaults checks the full history of an application, and compares its replicas
// after each fault. scenarios_test.go has the faults.
func TestADBSurvivesRandomFaults(t *testing.T) {
	count := uint64(*seeds)
	if need.FewCases() {
		count = 1
	}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			s := setup{
				nodes: 3 + random.IntN(2), partitions: 2, replicas: 2 + random.IntN(2), minInSync: 1 + random.IntN(2),
				volatile: random.IntN(3) == 0, dropsTombstones: random.IntN(2) == 0, groupCommit: random.IntN(2) == 0,
			}
			s.purges = !s.dropsTombstones && random.IntN(2) == 0
			s.sealed = seed%4 > 0
			s.volatile = s.volatile && len(drawable(true)) > 0
			t.Logf("%+v", s)
			inWorld(t, s, func(w *world) {
				c := &campaign{world: w, random: random, began: time.Now(), calls: semaphore.NewWeighted(clients)}
				c.history.byKey = map[string][]model.Operation{}
				c.run(seed)
			})
		})
	}
}

const (
	clients = 6
	// coldKey is written once, and read only at the end.
	coldKey = "cold"
)

type campaign struct {
	*world
	random  *rand.Rand
	history history
	began   time.Time
	// calls has a slot for each client. A scenario takes all of them to make the cluster idle.
	calls *semaphore.Weighted
	// watched is a DB on which most calls wait for their result, or nil.
	watched atomic.Pointer[clusterkit.DB]
}

func (c *campaign) run(seed uint64) {
	const faults = 6
	c.must(c.put("node-1", coldKey, "intact"))
	if seed%3 > 0 {
		c.addBallast()
	}
	ctx, stop := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for client := range uint64(clients) {
		running.Go(func() { c.keepCalling(ctx, rand.New(rand.NewPCG(seed, client+1))) })
	}
	if c.purges {
		running.Go(func() { c.keepPurging(ctx, rand.New(rand.NewPCG(seed, clients+1))) })
	}
	if c.random.IntN(2) == 0 { // not always, because it would hide differences between the replicas
		running.Go(func() { c.keepVerifying(ctx, rand.New(rand.NewPCG(seed, clients+2))) })
	}
	if seed%2 == 1 { // not always, because a scan has all late commits of its range repaired
		c.writeFixedKeys()
		running.Go(func() { c.keepScanning(ctx, rand.New(rand.NewPCG(seed, clients+3))) })
	}
	for range faults {
		c.repairDisks()
		c.pause(time.Second)
		if c.volatile {
			c.awaitGoodLinks()
		}
		c.playScenario()
		c.repairDisks()
		c.Eventually("the end of all probations", func() bool {
			return !slices.ContainsFunc(c.Nodes(), func(ck *clusterkit.ClusterKit) bool { return len(ck.SlowNodes()) > 0 })
		})
		c.WaitHealthy()
		c.expectEqual(keyOf(c.newestKey()))
		c.expectProgress("write", func(key string) error { return c.put("node-1", key, "value") })
	}
	stop()
	running.Wait()

	c.settle()
	for _, key := range slices.Sorted(maps.Keys(c.history.byKey)) {
		c.history.record(c.t, func() (model.Step, error) { return readStep(key, c.get("node-1", key)), nil })
	}
	c.history.check(c.t)
	c.expect("node-1", coldKey, "intact")
	for _, id := range c.IDs() {
		c.expectSaved(id) // no write was lost, so a report would be a false alarm
	}
}

// addBallast writes more keys than the sample of a catch-up has, below all others. The sample would
// otherwise hide a key that the key logs have missed.
func (c *campaign) addBallast() {
	var items []clusterkit.Item
	for i := range 1400 {
		items = append(items, clusterkit.Item{Key: fmt.Sprint("ballast-", i)})
	}
	c.must(c.db("node-1").Write(c.t.Context(), items...))
}

// expectProgress demands that a request succeeds in each partition within 20 seconds.
func (c *campaign) expectProgress(kind string, request func(key string) error) {
	keys := map[int]string{}
	for i := 0; len(keys) < c.partitions; i++ {
		key := fmt.Sprint("progress-", i)
		keys[topology.PartitionOf(topology.HashXX64, key, c.partitions)] = key
	}
	for _, key := range keys {
		if err := await.Poll(20*time.Second, func() error { return request(key) }); err != nil {
			c.t.Errorf("no %s succeeds: %v\n%s", kind, err, c.Describe())
		}
	}
}

func (c *campaign) keepPurging(running context.Context, random *rand.Rand) {
	for running.Err() == nil {
		for _, d := range c.disks.Range {
			d.(*disk).purge()
			_ = sleep.For(running, time.Duration(random.IntN(300))*time.Millisecond)
		}
	}
}

func (c *campaign) keepVerifying(running context.Context, random *rand.Rand) {
	ids := c.IDs()
	for running.Err() == nil {
		c.tryVerify(running, ids[random.IntN(len(ids))], random.IntN(c.partitions))
		_ = sleep.For(running, time.Duration(random.IntN(1000))*time.Millisecond)
	}
}

// tryVerify reports whether a verification has run to its end.
func (c *campaign) tryVerify(ctx context.Context, nodeID string, partition int) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	url := fmt.Sprintf("http://%s:8080/clusterkit/verify?partition=partition-%d", nodeID, partition)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		c.t.Error(err)
		return false
	}
	resp, err := c.HTTPClient().Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// awaitGoodLinks keeps two faults apart, because data in memory survive only one. A node that has
// given up its session for a cut link looks healthy until its lease has expired.
func (c *campaign) awaitGoodLinks() {
	c.Eventually("good links", func() bool { return !strings.Contains(c.fromAll("/health/detailed"), "network is cut") })
	<-time.After(2 * time.Second)
	c.WaitHealthy()
}

// newestKey rises with the time, so that later writes do not hide a difference between the replicas.
func (c *campaign) newestKey() int { return int(time.Since(c.began) / (400 * time.Millisecond)) }

func (c *campaign) keepCalling(running context.Context, random *rand.Rand) {
	ids := c.IDs()
	for c.calls.Acquire(running, 1) == nil {
		db := c.db(ids[random.IntN(len(ids))])
		patience := []time.Duration{20 * time.Millisecond, 300 * time.Millisecond, time.Second, 5 * time.Second}[random.IntN(4)]
		if watched := c.watched.Load(); watched != nil && random.IntN(4) > 0 {
			db = watched
			patience = 10 * time.Second
		}
		ctx, cancel := context.WithCancel(c.t.Context())
		timer := time.AfterFunc(patience, cancel)
		age := random.IntN([]int{2, 2, 30}[random.IntN(3)])
		key := keyOf(max(0, c.newestKey()-age))
		switch random.IntN(16) {
		case 0:
			c.readMany(ctx, db, []string{key, keyOf(c.newestKey() + 1), keyOf(random.IntN(c.newestKey() + 1))})
		case 1:
			c.updateTogether(ctx, db, key, random)
		default:
			c.history.record(c.t, func() (model.Step, error) { return call(ctx, db, key, random) })
		}
		c.calls.Release(1)
		timer.Stop()
		cancel()
		_ = sleep.For(running, time.Duration(random.IntN(200))*time.Millisecond)
	}
}

// call makes a random call for a key, and returns what it has tried.
func call(ctx context.Context, db *clusterkit.DB, key string, random *rand.Rand) (model.Step, error) {
	write := model.Step{Key: key, Action: model.Delete}
	if random.IntN(3) > 0 {
		write = model.Step{Key: key, Action: model.Set, Data: fmt.Sprint(random.Uint32())}
	}
	item := clusterkit.Item{Key: key, Value: []byte(write.Data), Deleted: write.Action == model.Delete}
	switch random.IntN(4) {
	case 0:
		return write, db.Write(ctx, item)
	case 1:
		return update(ctx, db, write, false)
	default:
		read, _, err := db.Read(ctx, key)
		return readStep(key, string(read.Value)), err
	}
}

var errDeclined = errors.New("the function of the update has failed")

// update makes a write conditional on the value that its function has last seen. If that function
// declines, the update counts as a read of that value.
func update(ctx context.Context, db *clusterkit.DB, write model.Step, declines bool) (model.Step, error) {
	tried := model.Step{Key: write.Key} // an update writes nothing before it has read
	err := db.Update(ctx, write.Key, func(old clusterkit.Item, _ bool) (clusterkit.Item, error) {
		if declines {
			tried = readStep(write.Key, string(old.Value))
			return old, errDeclined
		}
		tried = write
		tried.If = model.IfEqual
		tried.Expect = valueOf(string(old.Value))
		return clusterkit.Item{Value: []byte(write.Data), Deleted: write.Action == model.Delete}, nil
	})
	if errors.Is(err, errDeclined) {
		return tried, nil
	}
	return tried, err
}

// updateTogether runs updates of one key at the same time, so that their node combines them.
func (c *campaign) updateTogether(ctx context.Context, db *clusterkit.DB, key string, random *rand.Rand) {
	var updates sync.WaitGroup
	for range 3 {
		write := model.Step{Key: key, Action: model.Set, Data: fmt.Sprint(random.Uint32())}
		declines := random.IntN(3) == 0
		updates.Go(func() { c.history.record(c.t, func() (model.Step, error) { return update(ctx, db, write, declines) }) })
	}
	updates.Wait()
}

// readMany counts as a read of each key.
func (c *campaign) readMany(ctx context.Context, db *clusterkit.DB, keys []string) {
	c.history.record(c.t, func() (model.Step, error) {
		called := c.history.now()
		items, err := db.ReadMany(ctx, keys...)
		if err != nil {
			return model.Step{Key: keys[0]}, err
		}
		for _, key := range keys[1:] {
			c.history.add(model.Operation{Call: called, Return: c.history.now(), Steps: []model.Step{readStep(key, string(items[key].Value))}})
		}
		return readStep(keys[0], string(items[keys[0]].Value)), nil
	})
}

func (c *campaign) upTo(limit time.Duration) time.Duration {
	return time.Duration(c.random.Int64N(int64(limit)))
}

func (c *campaign) pause(limit time.Duration) { <-time.After(c.upTo(limit)) }

// repairDisks gives each disk its own latency, so that most faults hit a write in flight.
func (c *campaign) repairDisks() {
	base := time.Millisecond + c.upTo(40*time.Millisecond) // a disk that is much slower than the others would be a fault
	for _, ck := range c.Nodes() {
		c.diskOf(ck.StoreID()).set(diskFault{delay: base + c.upTo(base), lag: c.upTo(base / 2)})
	}
}
