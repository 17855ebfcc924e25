package e2e

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/check"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// blobs is a number of large values. They make copies slow enough to inject a
// fault in the middle of one.
const (
	blobs     = 640
	blobBytes = 64 << 10
	// slow is a rate at which each copy to a fourth node takes a few seconds.
	slow = 1 << 20
	// littleLog makes the nodes delete log entries as soon as these are in the
	// storage. A new copy then needs a snapshot.
	littleLog = "LOG_RETAIN_BYTES=1"
)

func blobKey(i int) string { return fmt.Sprint("blob ", i) }

// blob returns value i, which cannot be compressed.
func blob(i int) []byte {
	value := make([]byte, blobBytes)
	x := uint64(i)*0x9e3779b97f4a7c15 + 1
	for j := range value {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		value[j] = byte(x)
	}
	return value
}

// eachBlob calls do for the first n blobs, several at a time.
func eachBlob(t *testing.T, n int, do func(i int) error) {
	t.Helper()
	next := make(chan int)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for i := range next {
				if err := do(i); err != nil {
					t.Errorf("%s: %v", blobKey(i), err)
				}
			}
		})
	}
	for i := range n {
		next <- i
	}
	close(next)
	wg.Wait()
}

// setBlobs writes the first n blobs. Then it compares the copies of all partitions,
// which also brings the blobs into the storage.
func setBlobs(t *testing.T, ctx context.Context, cl *client.Client, n int) {
	t.Helper()
	eachBlob(t, n, func(i int) error { _, err := cl.Set(ctx, blobKey(i), blob(i)); return err })
	s, err := cl.Status(ctx)
	must(t, "status", err)
	for _, found := range check.Copies(ctx, cl, s.PartitionCount) {
		t.Error(found)
	}
}

func wantBlobs(t *testing.T, ctx context.Context, cl *client.Client, n int) {
	t.Helper()
	eachBlob(t, n, func(i int) error {
		v, err := cl.Get(ctx, blobKey(i))
		if err == nil && !bytes.Equal(v.Data, blob(i)) {
			err = fmt.Errorf("the value differs from the written one")
		}
		return err
	})
}

// throttle limits the rate at which each node receives and sends copies. 0
// means no limit.
func throttle(t *testing.T, ctx context.Context, c *localcluster.Cluster, bytesPerSecond int) {
	t.Helper()
	nodes := c.Endpoints()
	for i := 0; ; i++ {
		// A node that has just started has no cluster map yet.
		got := request(t, ctx, http.MethodPut, "http://"+nodes[i%len(nodes)]+api.PathThrottle, strings.NewReader(fmt.Sprintf(`{"bytes_per_second":%d}`, bytesPerSecond)))
		if got.status == http.StatusNoContent {
			return
		}
		if got.status != http.StatusServiceUnavailable || ctx.Err() != nil {
			t.Fatalf("throttle: %+v", got)
		}
	}
}

// awaitCopy waits until node i receives a copy for which is returns true.
func awaitCopy(t *testing.T, ctx context.Context, c *localcluster.Cluster, i int, is func(api.Migration) bool) (found api.Migration) {
	t.Helper()
	until(t, ctx, "a copy is in the expected state", func() bool {
		var now api.Migrations
		decode(t, request(t, ctx, http.MethodGet, "http://"+c.Nodes()[i].HTTPAddr+api.PathMigrations, nil), &now)
		at := slices.IndexFunc(now.Migrations, is)
		if at >= 0 {
			found = now.Migrations[at]
		}
		return at >= 0
	})
	return found
}

// halfway reports whether a part of the snapshot has arrived, but not most of
// it. A partition has about 2.5 MiB of blobs. The total in m is only an
// estimate from the number of keys, so halfway does not use it.
func halfway(m api.Migration) bool { return m.Bytes > 3<<18 && m.Bytes < 6<<18 }

// TestFaultsInTheMiddleOfACopy repeatedly adds a fourth node and removes it.
// Each time it kills something while data is being copied.
func TestFaultsInTheMiddleOfACopy(t *testing.T) {
	t.Parallel()
	short.Heavy(t)
	ctx := within(t, 6*time.Minute)
	c := startCluster(t, ctx, 3, littleLog)
	cl := clientOf(t, c, 0)
	setBlobs(t, ctx, cl, blobs)

	restart := func(nodes ...int) {
		for _, i := range nodes {
			must(t, "kill", c.Kill9(ctx, i))
		}
		for _, i := range nodes {
			must(t, "restart", c.Restart(ctx, i))
		}
	}
	numberOf := func(id string) int {
		i, err := c.Index(id)
		must(t, "node", err)
		return i
	}
	for _, fault := range []struct {
		name   string
		strike func(target int, m api.Migration)
	}{
		{"the target is killed", func(target int, m api.Migration) {
			restart(target)
			again := awaitCopy(t, ctx, c, target, func(again api.Migration) bool { return again.Partition == m.Partition && again.Bytes > 0 })
			if again.Resumed == 0 {
				t.Errorf("the copy of %s had %d bytes and started again from the beginning", m.Partition, m.Bytes)
			}
			t.Logf("%d bytes of %d had arrived, and %d of them were reused after the kill", m.Bytes, m.Total, again.Resumed)
		}},
		{"the source is killed", func(_ int, m api.Migration) { restart(numberOf(m.Source)) }},
		{"the leader is killed", func(int, api.Migration) {
			s, err := c.Status(ctx)
			must(t, "status", err)
			restart(numberOf(s.Leader))
		}},
		{"the power fails", func(target int, _ api.Migration) { restart(0, 1, 2, target) }},
	} {
		t.Run(fault.name, func(t *testing.T) {
			throttle(t, ctx, c, slow)
			var target int
			underLoad(t, ctx, c, func() {
				balanced(t, ctx, c)
				i, err := c.Add()
				must(t, "add a node", err)
				must(t, "start", c.Restart(ctx, i))
				target = i
				fault.strike(i, awaitCopy(t, ctx, c, i, halfway))
				throttle(t, ctx, c, 0)
				must(t, "wait", c.WaitInSync(ctx))
				balanced(t, ctx, c)
				mustBeLevel(t, ctx, c)
				ctl(t, ctx, c, "node", "decommission", c.Nodes()[i].ID)
				must(t, "leave", c.Left(ctx, i))
			})
			t.Logf("node %s has joined and left", c.Nodes()[target].ID)
		})
	}
	wantBlobs(t, ctx, cl, blobs)
}
