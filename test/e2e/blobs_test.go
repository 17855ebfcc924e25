package e2e

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	// blobBytes is the size of the values that make a copy take a while.
	blobBytes = 64 << 10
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

// setBlobs writes the first n blobs. Then it compares the copies of all partitions,
// which also brings the blobs into the storage.
func setBlobs(t *testing.T, ctx context.Context, cl *client.Client, n int) {
	t.Helper()
	must(t, "set", timing.Each(ctx, 8, n, func(ctx context.Context, _, i int) error {
		_, err := cl.Set(ctx, blobKey(i), blob(i))
		return err
	}))
	s, err := cl.Status(ctx)
	must(t, "status", err)
	for _, found := range check.Copies(ctx, cl, s.PartitionCount) {
		t.Error(found)
	}
}

// throttle limits the rate at which each node receives and sends copies. 0
// means no limit.
func throttle(t *testing.T, ctx context.Context, c *localcluster.Cluster, bytesPerSecond int) {
	t.Helper()
	nodes := c.Endpoints()
	for i := 0; ; i++ {
		// A node that has just started has no cluster map yet.
		got := harness.Request(t, ctx, http.MethodPut, "http://"+nodes[i%len(nodes)]+kvwire.PathThrottle, strings.NewReader(fmt.Sprintf(`{"bytes_per_second":%d}`, bytesPerSecond)))
		if got.Status == http.StatusNoContent {
			return
		}
		if got.Status != http.StatusServiceUnavailable || ctx.Err() != nil {
			t.Fatalf("throttle: %+v", got)
		}
	}
}
