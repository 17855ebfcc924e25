package scenarios

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// largestValue returns a value of the largest size. Its pattern has an odd length, so that a part
// in the wrong place shows.
func largestValue(name string) string {
	pattern := fmt.Sprintf("%-101s", name)
	return strings.Repeat(pattern, limits.MaxValue/len(pattern)+1)[:limits.MaxValue]
}

func (w *world) setLargest(through, key string) {
	w.t.Helper()
	_, err := w.Store(through).Client().Set(w.t.Context(), key, []byte(largestValue(key)))
	must(w.t, "set "+key, err)
}

func (w *world) wantLargest(through, key string) {
	w.t.Helper()
	got, err := w.Store(through).Client().Get(w.t.Context(), key)
	if err != nil || string(got.Data) != largestValue(key) {
		w.t.Fatalf("%s has %d bytes that differ from the written value: %v", key, len(got.Data), err)
	}
}

func TestLargestValuesSurviveAFailoverARestartAndACopy(t *testing.T) {
	need.FullSpeed(t)
	config := partitions(1)
	config.Options = littleLog
	run(t, config, func(t *testing.T, w *world) {
		primary := w.WaitPrimary("first")
		other := w.otherThan(primary)
		w.setLargest(other, "first")
		w.Kill(primary)
		w.WaitPrimary("first")
		w.setAll("small", "value")
		w.wantLargest(other, "first")

		// The old primary gets this one from the log of the new one.
		w.setLargest(other, "second")
		w.Restart(primary)
		w.settle()

		w.PowerOff(w.IDs()...)
		w.KillAndRestart(w.IDs()...)
		w.settle()
		w.verify()

		// At the lowest rate, one value takes longer than any timeout of a copy.
		w.throttle(migration.MinBytesPerSecond)
		w.Add(newcomer)
		w.settle()
		var leaving sync.WaitGroup
		defer leaving.Wait()
		leaving.Go(func() {
			if err := w.operator().Decommission(t.Context(), "node-3"); err != nil {
				t.Errorf("decommission: %v", err)
			}
		})
		w.awaitCopy("is a snapshot", func(m api.Migration) bool { return m.Phase == string(migration.Copying) })
		<-time.After(40 * time.Second)
		w.throttle(0)
		leaving.Wait()
		w.Stop("node-3")
		w.verify()
		w.wantLargest(newcomer, "first")
		w.wantLargest(newcomer, "second")
		if failed := w.Metric(newcomer, "kvstore_migration_failures_total"); failed > 0 {
			t.Errorf("%v attempts to copy have failed", failed)
		}
	})
}

// narrowNetwork limits the rate of the large writes on all connections that a node opens.
type narrowNetwork struct {
	clusterkit.Network
	uplink *rate.Limiter
}

func (n narrowNetwork) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return narrowConn{conn, n.uplink}, nil
}

type narrowConn struct {
	net.Conn
	uplink *rate.Limiter
}

func (c narrowConn) Write(b []byte) (int, error) {
	if len(b) > c.uplink.Burst() {
		if err := migration.Take(context.Background(), c.uplink, len(b)); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(b)
}

// At 60 Mbit/s, the value needs over four seconds to reach both replicas. A primary that hears from
// neither gives up its role after three.
func TestLargestValueOnASlowLinkHarmsNoOtherPartition(t *testing.T) {
	need.FullSpeed(t)
	const bytesPerSecond = 60_000_000 / 8
	config := partitions(4)
	config.Options = func(control *clusterkit.Options, _ *kvstore.Options) {
		control.Network = narrowNetwork{control.Network, rate.NewLimiter(bytesPerSecond, 64<<10)}
	}
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		before := w.Map().Partitions
		key := w.keyIn(0)
		primary := w.WaitPrimary(key)

		written, end := context.WithCancel(t.Context())
		var others sync.WaitGroup
		defer others.Wait()
		defer end()
		for p := 1; p < len(before); p++ {
			others.Go(func() { w.keepSetting(written, w.keyIn(p), 250*time.Millisecond) })
		}
		w.setLargest(primary, key)
		w.wantLargest(primary, key)

		for i, p := range w.Map().Partitions {
			if p.Version != before[i].Version {
				t.Errorf("%+v has become %+v", before[i], p)
			}
		}
	})
}

// keepSetting writes a key ten times a second until the context ends. Each write has a timeout.
func (w *world) keepSetting(until context.Context, key string, timeout time.Duration) {
	for until.Err() == nil {
		ctx, cancel := context.WithTimeout(w.t.Context(), timeout)
		_, err := w.kv.Set(ctx, key, []byte("small"))
		cancel()
		if err != nil {
			w.t.Errorf("set %s: %v", key, err)
			return
		}
		<-time.After(100 * time.Millisecond)
	}
}
