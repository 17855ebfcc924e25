//go:build bench

package bench

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// TestBackupRestoreVerify alternates with a Redis server that has the same data.
func TestBackupRestoreVerify(t *testing.T) {
	data := newDataset(1_000_000, 256)
	primary := startRedis(t)
	primary.fill(t, data)
	c := startFilled(t, localcluster.Options{Nodes: 1}, data)
	c.throttle(0)
	verify := func() { c.ctl("partition", "verify", "--all") }
	for round := range rounds(3) {
		dir := filepath.Join(t.TempDir(), "backup")
		syscall.Sync()
		backup := seconds(func() { c.ctl("backup", dir) })
		compare(t, "backup", backup, "s", "redis-cli --rdb", primary.dump(t))
		compare(t, "verify, unthrottled", seconds(verify), "s", "backup", backup)
		t.Run("restore", func(t *testing.T) {
			baseline := primary.replicate(t)
			empty := startCluster(t, localcluster.Options{Nodes: 1})
			syscall.Sync()
			restore := seconds(func() { empty.ctl("restore", dir) })
			compare(t, "restore", restore, "s", "a new Redis replica", baseline)
			if round == 0 {
				empty.checkData(data)
			}
		})
	}
	const limit = 24 // not the default, to show that the operator's rate applies
	c.throttle(limit * mib)
	compare(t, "verify, throttled: keys and values", data.Mebibytes()/seconds(verify), "MiB/s", "limit", limit)
}
