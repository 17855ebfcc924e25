package scenarios

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	// countersOfKind is the number of counters for each way to count.
	countersOfKind = 8
	// clientsOfKind is the number of clients for each way to count.
	clientsOfKind = 2
	// loadInterval is the time from one write of a client to its next. Virtual time passes
	// only while the clients wait.
	loadInterval = 100 * time.Millisecond
)

// addOne adds one to a counter, and returns the sum.
type addOne func(ctx context.Context, kv *client.Client, key string) (int64, error)

// counter is a key that only grows by one. So its value shows writes that were lost or executed twice.
type counter struct {
	key          string
	acknowledged atomic.Int64
}

// load is a set of clients that count until it is stopped. Each way to count has its own counters.
type load struct {
	w        *world
	counters []*counter
	writes   atomic.Int64
	stop     func()
}

// underLoad runs do while clients write. It fails the test if a write is lost or executed twice,
// if a read is stale, or if a request fails despite retries.
func (w *world) underLoad(do func()) {
	w.t.Helper()
	l := w.startLoad()
	l.awaitWrites()
	do()
	l.awaitWrites()
	l.finish()
}

func (w *world) startLoad() *load {
	l := &load{w: w}
	running, cancel := context.WithCancel(w.t.Context())
	var clients sync.WaitGroup
	l.stop = func() {
		cancel()
		clients.Wait()
	}
	w.t.Cleanup(l.stop)
	start := func(config client.Config, add addOne, counters []*counter) {
		config.Timeout = requestTimeout
		kv := w.ClientWith(config)
		clients.Go(func() { l.count(running, kv, add, counters) })
	}
	for _, add := range []addOne{increment, compareAndAdd} {
		shared := l.addCounters()
		for range clientsOfKind {
			start(client.Config{}, add, shared)
		}
	}
	start(client.Config{RequestIDs: client.OnAllWrites}, getAndSet, l.addCounters())
	return l
}

func (l *load) addCounters() []*counter {
	for range countersOfKind {
		l.counters = append(l.counters, &counter{key: fmt.Sprint("counter ", len(l.counters))})
	}
	return l.counters[len(l.counters)-countersOfKind:]
}

// count writes to the counters in turn. The client can safely repeat all these writes, so none
// may end with an unknown outcome.
func (l *load) count(running context.Context, kv *client.Client, add addOne, counters []*counter) {
	ctx := context.WithoutCancel(running)
	ticker := time.NewTicker(loadInterval)
	defer ticker.Stop()
	for i := 0; running.Err() == nil; i++ {
		c := counters[i%len(counters)]
		before := c.acknowledged.Load()
		sum, err := add(ctx, kv, c.key)
		switch {
		case errors.Is(err, api.ErrConditionFailed):
		case err != nil:
			l.w.t.Errorf("%s: %v", c.key, err)
			return
		case sum <= before:
			l.w.t.Errorf("%s has become %d, but %d writes were acknowledged before", c.key, sum, before)
			return
		default:
			c.acknowledged.Add(1)
			l.writes.Add(1)
		}
		<-ticker.C
	}
}

func increment(ctx context.Context, kv *client.Client, key string) (int64, error) {
	return kv.Increment(ctx, key, 1)
}

// compareAndAdd does nothing if another client has changed the counter after the read.
func compareAndAdd(ctx context.Context, kv *client.Client, key string) (int64, error) {
	count, version, err := readCounter(ctx, kv, key)
	if err != nil {
		return 0, err
	}
	unchanged := client.SetOptions{If: api.IfVersion, Version: version}
	if count == 0 {
		unchanged = client.SetOptions{If: api.IfAbsent}
	}
	_, err = kv.SetWith(ctx, key, fmt.Append(nil, count+1), unchanged)
	return count + 1, err
}

// getAndSet is for counters with only one client.
func getAndSet(ctx context.Context, kv *client.Client, key string) (int64, error) {
	count, _, err := readCounter(ctx, kv, key)
	if err != nil {
		return 0, err
	}
	_, err = kv.Set(ctx, key, fmt.Append(nil, count+1))
	return count + 1, err
}

func readCounter(ctx context.Context, kv *client.Client, key string) (count int64, version string, err error) {
	v, err := kv.Get(ctx, key)
	if errors.Is(err, api.ErrNotFound) {
		return 0, "", nil
	}
	if err != nil {
		return 0, "", err
	}
	count, err = strconv.ParseInt(string(v.Data), 10, 64)
	return count, v.Version, err
}

// awaitWrites waits until there are as many more writes as there are counters.
func (l *load) awaitWrites() {
	l.w.t.Helper()
	goal := l.writes.Load() + int64(len(l.counters))
	l.w.Eventually("more writes", func() bool { return l.writes.Load() >= goal })
}

// finish stops the load, and checks each counter.
func (l *load) finish() {
	l.w.t.Helper()
	l.stop()
	for _, c := range l.counters {
		count, _, err := readCounter(l.w.t.Context(), l.w.kv, c.key)
		must(l.w.t, "read "+c.key, err)
		if want := c.acknowledged.Load(); count != want {
			l.w.t.Errorf("%s is %d after %d acknowledged writes", c.key, count, want)
		}
	}
}
