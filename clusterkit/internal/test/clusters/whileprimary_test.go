package clusters_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// shift is one call of a WhilePrimary function.
type shift struct {
	node     string
	epoch    uint64
	ctx      context.Context
	returned bool
}

// roster records the latest call for each partition, and detects two calls at
// the same time.
type roster struct {
	t *testing.T
	// planned means that a call must have returned before the next one starts.
	planned bool
	mu      sync.Mutex
	last    map[string]*shift
	begun   int
}

func (r *roster) work(node string) func(context.Context, *clusterkit.Partition) {
	return func(ctx context.Context, p *clusterkit.Partition) {
		next := &shift{node: node, epoch: p.Epoch, ctx: ctx}
		r.mu.Lock()
		last := r.last[p.ID]
		switch {
		case last == nil:
		case last.ctx.Err() == nil:
			r.t.Errorf("%s: %s begins in epoch %d, and %s has not ended", p.ID, node, p.Epoch, last.node)
		case r.planned && !last.returned:
			r.t.Errorf("%s: %s begins in epoch %d, and %s has not returned", p.ID, node, p.Epoch, last.node)
		case last.epoch > p.Epoch, last.epoch == p.Epoch && last.node != node:
			r.t.Errorf("%s: %s has the token %d, and %s had %d before", p.ID, node, p.Epoch, last.node, last.epoch)
		}
		r.last[p.ID] = next
		r.begun++
		r.mu.Unlock()
		<-ctx.Done()
		time.Sleep(20 * time.Millisecond)
		r.mu.Lock()
		next.returned = true
		r.mu.Unlock()
	}
}

// all reports whether each partition has a running call on its primary.
func (r *roster) all(m *clusterkit.Map) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range m.Partitions {
		if s := r.last[p.ID]; s == nil || s.ctx.Err() != nil || s.node != p.Primary {
			return false
		}
	}
	return true
}

func TestWhilePrimaryNeverTwiceAtOnce(t *testing.T) {
	need.Time(t)
	for name, event := range map[string]func(c *clustertest.Cluster){
		"join":  func(c *clustertest.Cluster) { c.Add("node-4") },
		"stop":  func(c *clustertest.Cluster) { c.Stop("node-1"); c.Restart("node-1") },
		"kill":  func(c *clustertest.Cluster) { c.Kill("node-1"); c.Restart("node-1") },
		"cut":   func(c *clustertest.Cluster) { c.Isolate("node-1"); time.Sleep(5 * time.Second); c.Heal() },
		"pause": func(c *clustertest.Cluster) { c.Pause("node-1"); time.Sleep(5 * time.Second); c.Resume("node-1") },
	} {
		t.Run(name, func(t *testing.T) {
			r := &roster{t: t, planned: name == "join" || name == "stop", last: map[string]*shift{}}
			config := fewPartitions()
			config.Prepare = func(ck *clusterkit.ClusterKit) { ck.WhilePrimary(r.work(ck.GetMyNodeID())) }
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				r.t = t
				c.WaitHealthy()
				c.Eventually("a call for each partition", func() bool { return r.all(c.Map()) })
				r.mu.Lock()
				before := r.begun
				r.mu.Unlock()
				event(c)
				c.WaitReady()
				c.WaitHealthy()
				c.Eventually("a call for each partition on its new primary", func() bool { return r.all(c.Map()) })
				if r.begun == before {
					t.Error("no partition has changed hands")
				}
			})
		})
	}
}

// While a machine is suspended, the lease expires although Go's timers do not
// advance. The context must end soon after the machine resumes.
func TestWhilePrimaryEndsAfterASuspension(t *testing.T) {
	r := &roster{t: t, last: map[string]*shift{}}
	config := fewPartitions()
	config.Prepare = func(ck *clusterkit.ClusterKit) { ck.WhilePrimary(r.work(ck.GetMyNodeID())) }
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		c.Eventually("a call for each partition", func() bool { return r.all(c.Map()) })
		lease := c.Map().Config.LeaseDuration
		var shifts []*shift
		r.mu.Lock()
		for _, s := range r.last {
			if s.node == "node-1" {
				shifts = append(shifts, s)
			}
		}
		r.mu.Unlock()
		c.Isolate("node-1")
		c.Clock("node-1").Advance(lease)
		timeout := time.After(lease / 2)
		for _, s := range shifts {
			select {
			case <-s.ctx.Done():
			case <-timeout:
				t.Fatal("a context waits for a timer that stood still")
			}
		}
	})
}

// A function that ignores its context is named in the log. It does not prevent
// the next primary from taking over.
func TestWhilePrimaryThatDoesNotReturn(t *testing.T) {
	var log lockedBuffer
	release := sync.OnceValue(func() chan struct{} { return make(chan struct{}) }) // created inside the synctest bubble
	config := clustertest.Config{
		Nodes:   1,
		Cluster: clusterkit.Config{PartitionCount: 2},
		Options: func(o *clusterkit.Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) },
		Prepare: func(ck *clusterkit.ClusterKit) {
			ck.WhilePrimary(func(context.Context, *clusterkit.Partition) { <-release() })
		},
	}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		c.Add("node-2")
		c.WaitReady()
		c.WaitHealthy()
		defer close(release())
		if !strings.Contains(log.String(), "return when ctx.Done() is closed") {
			t.Error("the log does not name the mistake")
		}
	})
}

// An application with ManagedReplication repeats a transfer with a short timeout. All calls
// together wait only once for a function that does not return.
func TestWhilePrimaryDelaysATransferOnlyOnce(t *testing.T) {
	release := sync.OnceValue(func() chan struct{} { return make(chan struct{}) }) // created inside the synctest bubble
	config := clustertest.Config{
		Nodes:   2,
		Cluster: clusterkit.Config{PartitionCount: 2},
		Options: func(o *clusterkit.Options) { o.ManagedReplication = true },
		Prepare: func(ck *clusterkit.ClusterKit) {
			ck.WhilePrimary(func(context.Context, *clusterkit.Partition) { <-release() })
			go replicate(context.Background(), ck)
		},
	}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		defer close(release())
		p := c.Map().Partitions[0]
		req := clusterkit.TransferRequest{Partition: p.Index, Epoch: p.Epoch, From: p.Primary, To: p.Desired[1]}
		var err error
		for range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			err = c.Node(p.Primary).Transfer(ctx, req)
			cancel()
			if err == nil {
				return
			}
		}
		t.Errorf("%s still has no other primary: %v", p.ID, err)
	})
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
