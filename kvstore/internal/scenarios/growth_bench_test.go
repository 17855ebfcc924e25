//go:build bench

package scenarios

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/base/machine"
	"github.com/skshohagmiah/clusterkit/internal/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/measure/bench"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// TestGrowthCounts measures the frames and log writes of a SET, in clusters of several sizes.
// On virtual time, the nodes do not compete for processors, as if each had a machine of its own.
func TestGrowthCounts(t *testing.T) {
	for _, nodes := range []int{3, 12, 24, 100} {
		t.Run(fmt.Sprint(nodes, "_nodes"), func(t *testing.T) {
			var counts ioCounts
			config := partitions(256)
			config.Nodes, config.Options = nodes, counts.attach
			run(t, config, func(t *testing.T, w *world) {
				w.likeADataCenter()
				<-time.After(2 * time.Second)
				counts.reset()
				<-time.After(2 * time.Second)
				t.Logf("idle, for a node and a second: %s", counts.per(2*float64(nodes)))
				for _, callers := range []int{1, 21} {
					w.setFor(callers*nodes, 100*time.Millisecond) // to warm up
					counts.reset()
					const duration = 200 * time.Millisecond
					sets := w.setFor(callers*nodes, duration)
					latency := time.Duration(float64(duration) * float64(callers*nodes) / sets)
					t.Logf("%2d callers a node, for a SET: %s, %v", callers, counts.per(sets), latency.Round(10*time.Microsecond))
				}
			})
		})
	}
}

// likeADataCenter lets a round trip take about 0.2 ms, and a write of the log about 0.5 ms. With
// equal delays, all nodes would work in step, and their batches would be larger than real ones.
func (w *world) likeADataCenter() {
	random := rand.New(rand.NewPCG(1, 1))
	about := func(d time.Duration) time.Duration { return time.Duration(float64(d) * (0.8 + 0.4*random.Float64())) }
	hosts := append(w.IDs(), clustertest.Outside)
	for _, from := range hosts {
		for _, to := range hosts {
			if from != to {
				w.SetDelay(from, to, about(100*time.Microsecond))
			}
		}
	}
	for _, id := range w.IDs() {
		w.Disk(id).SetDelay(about(500 * time.Microsecond))
	}
}

// setFor lets callers write random keys, and returns the number of writes.
func (w *world) setFor(callers int, d time.Duration) float64 {
	writes := bench.Load{ToCompletion: true, Clients: bench.Clients(callers, func() error {
		_, err := w.kv.Set(w.t.Context(), fmt.Sprint("key ", rand.N(100_000)), []byte("value"))
		return err
	})}
	result, err := writes.For(w.t.Context(), 0, d)
	must(w.t, "set", cmp.Or(err, result.FirstError))
	return float64(result.Measured)
}

// ioCounts counts what costs the nodes system calls: frames of the replication, all other writes
// to connections that they have opened, and writes of their logs.
type ioCounts struct{ frames, calls, logWrites atomic.Int64 }

func (c *ioCounts) attach(control *clusterkit.Options, _ *kvstore.Options) {
	control.Logger = slog.New(slog.DiscardHandler)
	m := control.Machine
	control.Machine = machine.New(countedDisk{m.Disk(), c}, m.Clocks()).In(m.World())
	control.Network = countedNetwork{control.Network, c}
}

func (c *ioCounts) reset() {
	c.frames.Store(0)
	c.calls.Store(0)
	c.logWrites.Store(0)
}

func (c *ioCounts) per(n float64) string {
	return fmt.Sprintf("%.2f frames, %.2f log writes, %.2f other calls", float64(c.frames.Load())/n, float64(c.logWrites.Load())/n, float64(c.calls.Load())/n)
}

type countedNetwork struct {
	clusterkit.Network
	counts *ioCounts
}

func (n countedNetwork) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &countedConn{Conn: conn, counts: n.counts}, nil
}

type countedConn struct {
	net.Conn
	counts     *ioCounts
	replicates atomic.Bool
}

func (c *countedConn) Write(p []byte) (int, error) {
	if c.replicates.Load() {
		c.counts.frames.Add(1)
	} else {
		c.counts.calls.Add(1)
		c.replicates.Store(bytes.HasPrefix(p, []byte("POST "+replication.Path)))
	}
	return c.Conn.Write(p)
}

type countedDisk struct {
	durable.FS
	counts *ioCounts
}

func (d countedDisk) Open(name string, create bool) (durable.File, error) {
	file, err := d.FS.Open(name, create)
	if err != nil {
		return nil, err
	}
	return countedFile{file, d.counts}, nil
}

type countedFile struct {
	durable.File
	counts *ioCounts
}

func (f countedFile) WriteSync(p []byte, off int64) error {
	f.counts.logWrites.Add(1)
	return f.File.WriteSync(p, off)
}
