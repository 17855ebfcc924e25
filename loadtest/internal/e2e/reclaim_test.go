package e2e

import (
	"io/fs"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// dataOnDisk returns the disk space that the committed data of node i takes.
func dataOnDisk(t *testing.T, c *localcluster.Cluster, i int) (size int64) {
	t.Helper()
	dir := filepath.Join(c.Nodes()[i].DataDir, "kv", "data")
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		var s syscall.Stat_t
		if err == nil && syscall.Lstat(path, &s) == nil {
			size += s.Blocks * 512
		}
		return nil // ignore files that were deleted in the meantime
	})
	must(t, "size on disk", err)
	return size
}

// TestOldDataLeaveTheDisk drains one of three nodes. Each has two thirds of the
// data, and the drained node must free that space.
func TestOldDataLeaveTheDisk(t *testing.T) {
	t.Parallel()
	short.Heavy(t)
	const (
		many = 2 * blobs
		held = many * blobBytes * 2 / 3
	)
	ctx := within(t, 3*time.Minute)
	c := startCluster(t, ctx, 3, littleLog, "REPLICATION_FACTOR=2")
	throttle(t, ctx, c, 0)
	cl := clientOf(t, c, 0)
	setBlobs(t, ctx, cl, many)
	balanced(t, ctx, c)
	var before, after int64
	until(t, ctx, "two thirds of the data are on the disk", func() bool {
		before = dataOnDisk(t, c, 2)
		return before > held*3/4
	})
	ctl(t, ctx, c, "node", "drain", c.Nodes()[2].ID)
	balanced(t, ctx, c)
	until(t, ctx, "the data are deleted", func() bool {
		after = dataOnDisk(t, c, 2)
		return after < held/10
	})
	t.Logf("the drained node had %d bytes on its disk, and now has %d", before, after)
	wantBlobs(t, ctx, cl, many)
}
