package e2e

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// counting is a load in which each write adds one to a counter. So the final
// value shows both lost writes and writes that were executed twice. Half of the
// counters use increments. The others use a read and a conditional write.
type counting struct {
	t *testing.T
	// name distinguishes the counters from those of earlier loads.
	name     string
	clients  []*client.Client
	counters [2 * countersOfKind]counter
	stop     context.CancelFunc
	wg       sync.WaitGroup
}

const (
	countersOfKind  = 4
	countingClients = 8
	// countingPause is the time from the answer to a client until its next write.
	countingPause = 25 * time.Millisecond
	// requestTimeout is the timeout of a request. It is longer than any fault in these
	// tests.
	requestTimeout = 30 * time.Second
)

type counter struct{ acknowledged, unknown atomic.Int64 }

func (n *counting) key(i int) string { return fmt.Sprintf("counter %s %d", n.name, i) }

// startCounting starts the load, which continues until finish is called.
func startCounting(t *testing.T, ctx context.Context, c *localcluster.Cluster) *counting {
	n := &counting{t: t, name: t.Name()}
	running, stop := context.WithCancel(ctx)
	n.stop = stop
	t.Cleanup(n.end)
	for w := range countingClients {
		cl, err := client.New(client.Config{Endpoints: c.Endpoints(), Timeout: requestTimeout})
		must(t, "client", err)
		n.clients = append(n.clients, cl)
		n.wg.Go(func() {
			for i := w; running.Err() == nil; i++ {
				n.add(ctx, cl, i%len(n.counters))
				<-time.After(countingPause)
			}
		})
	}
	return n
}

func (n *counting) end() {
	n.stop()
	n.wg.Wait()
	for _, cl := range n.clients {
		cl.Close()
	}
}

// add adds one to a counter. It does nothing if another client has changed the
// counter in the meantime.
func (n *counting) add(ctx context.Context, cl *client.Client, i int) {
	var err error
	if i < countersOfKind {
		_, err = cl.Increment(ctx, n.key(i), 1)
	} else {
		err = compareAndAdd(ctx, cl, n.key(i))
	}
	switch {
	case err == nil:
		n.counters[i].acknowledged.Add(1)
	case errors.Is(err, api.ErrConditionFailed):
	case errors.Is(err, api.ErrOutcomeUnknown):
		n.counters[i].unknown.Add(1)
	default:
		n.t.Errorf("%s: a request failed after retries for %v: %v", n.key(i), requestTimeout, err)
	}
}

func compareAndAdd(ctx context.Context, cl *client.Client, key string) error {
	v, err := cl.Get(ctx, key)
	if errors.Is(err, api.ErrNotFound) {
		_, err = cl.SetWith(ctx, key, []byte("1"), client.SetOptions{If: api.IfAbsent})
		return err
	}
	if err != nil {
		return err
	}
	is, err := strconv.ParseInt(string(v.Data), 10, 64)
	if err != nil {
		return err
	}
	_, err = cl.SetWith(ctx, key, strconv.AppendInt(nil, is+1, 10), client.SetOptions{If: api.IfVersion, Version: v.Version})
	return err
}

// finish stops the load and checks each counter. The client can safely retry
// all of these writes, so no outcome may remain unknown.
func (n *counting) finish(ctx context.Context) {
	n.t.Helper()
	n.stop()
	n.wg.Wait()
	for i := range n.counters {
		v, err := n.clients[0].Get(ctx, n.key(i))
		must(n.t, "get", err)
		got, err := strconv.ParseInt(string(v.Data), 10, 64)
		must(n.t, "number", err)
		acknowledged, unknown := n.counters[i].acknowledged.Load(), n.counters[i].unknown.Load()
		if got < acknowledged || got > acknowledged+unknown {
			n.t.Errorf("%s is %d after %d writes were acknowledged and %d had an unknown outcome", n.key(i), got, acknowledged, unknown)
		}
		if unknown > 0 {
			n.t.Errorf("%s: %d writes have an unknown outcome, although they can be retried", n.key(i), unknown)
		}
	}
}

// underLoad runs do while clients write. It fails the test if a write is lost
// or executed twice, or if a request fails despite retries.
func underLoad(t *testing.T, ctx context.Context, c *localcluster.Cluster, do func()) {
	t.Helper()
	n := startCounting(t, ctx, c)
	p := new(progress)
	result, err := workload.During(ctx, writers(), p.over(harness.TargetOf(t, c)), func(ctx context.Context) error {
		if err := p.wait(ctx, each); err != nil {
			return err
		}
		do()
		return p.wait(ctx, each)
	})
	n.finish(ctx)
	must(t, "load", err)
	mustPass(t, result)
}
