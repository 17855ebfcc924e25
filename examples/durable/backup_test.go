package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
)

// docs/library/backup.md shows this function.
func restoreDirectory(saved, dataDir, name string) error {
	if err := os.Mkdir(dataDir, 0o700); err != nil { // CopyFS would let other users read it
		return err
	}
	if err := os.CopyFS(dataDir, os.DirFS(saved)); err != nil {
		return err
	}
	_, err := clusterkit.Fork(dataDir, name)
	return err
}

// fill writes to all partitions, and returns the values.
func (c *cluster) fill(t *testing.T) map[string]string {
	t.Helper()
	values := map[string]string{"\x00\xff": "\xff", "empty": ""}
	for i := range 300 {
		values[fmt.Sprint("key-", i)] = fmt.Sprintf("%5000d", i)
	}
	var items []clusterkit.Item
	for key, value := range values {
		items = append(items, clusterkit.Item{Key: key, Value: []byte(value)})
	}
	must(t, c.dbs["node-1"].Write(t.Context(), items...))
	return values
}

func (c *cluster) expectValues(t *testing.T, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for item, err := range c.dbs["node-2"].Scan(t.Context(), clusterkit.Range{}) {
		must(t, err)
		got[item.Key] = string(item.Value)
	}
	if !maps.Equal(got, want) {
		t.Errorf("the cluster has %d items, which differ from the %d of the backup", len(got), len(want))
	}
}

func TestCopiedDirectoriesRestoreTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		values := c.fill(t)
		saved := t.TempDir()
		c.whileStopped(t, func(id string) { must(t, os.CopyFS(filepath.Join(saved, id), os.DirFS(c.Dir(id)))) })

		later := []clusterkit.Item{{Key: "later", Value: []byte("value")}, {Key: "key-1", Deleted: true}}
		must(t, c.dbs["node-1"].Write(t.Context(), later...))
		epoch := c.Map().Partitions[0].Epoch
		c.whileStopped(t, func(id string) {
			c.Wipe(id)
			must(t, restoreDirectory(filepath.Join(saved, id), c.Dir(id), "restore-1"))
		})
		c.expectValues(t, values)
		if restored := c.Map().Partitions[0].Epoch; restored <= epoch {
			t.Errorf("the epoch was %d, and is %d", epoch, restored)
		}

		must(t, c.dbs["node-3"].Write(t.Context(), clusterkit.Item{Key: "key-1", Value: []byte("new")}))
		values["key-1"] = "new"
		c.expectValues(t, values)
	})
}

// whileStopped stops all nodes, calls a function for each, and starts them again.
func (c *cluster) whileStopped(t *testing.T, f func(nodeID string)) {
	t.Helper()
	ids := c.IDs()
	for _, id := range ids {
		c.Stop(id)
	}
	for _, id := range ids {
		f(id)
	}
	for _, id := range ids {
		c.Restart(id)
	}
	c.WaitReady()
	c.WaitHealthy()
}
