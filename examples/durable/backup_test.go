package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
)

// docs/library/backup.md shows these three functions.

func backup(ctx context.Context, db *clusterkit.DB, w io.Writer) error {
	compressor := gzip.NewWriter(w)
	encoder := gob.NewEncoder(compressor)
	for item, err := range db.Scan(ctx, clusterkit.Range{}) {
		if err != nil {
			return err
		}
		if err := encoder.Encode(item); err != nil {
			return err
		}
	}
	return compressor.Close() // it adds the checksum that marks a backup as complete
}

func restore(ctx context.Context, db *clusterkit.DB, r io.Reader) error {
	decompressor, err := gzip.NewReader(r)
	if err != nil {
		return err
	}
	decoder := gob.NewDecoder(decompressor)
	var batch []clusterkit.Item
	size := 0
	for {
		var item clusterkit.Item
		err := decoder.Decode(&item)
		if errors.Is(err, io.EOF) {
			return db.Write(ctx, batch...)
		}
		if err != nil {
			return err
		}
		batch = append(batch, item)
		size += len(item.Key) + len(item.Value)
		if size < 1<<20 {
			continue
		}
		if err := db.Write(ctx, batch...); err != nil {
			return err
		}
		batch, size = nil, 0
	}
}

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

// fill writes more than one batch of a restore, with keys and values that are no text.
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

func TestABackupRestoresIntoAClusterOfAnotherSize(t *testing.T) {
	var file bytes.Buffer
	var values map[string]string
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		values = c.fill(t)
		c.Kill("node-1")
		must(t, backup(t.Context(), c.dbs["node-2"], &file))
	})
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 7)
		whole := file.Bytes()
		for _, length := range []int{0, 5, len(whole) / 2, len(whole) - 8, len(whole) - 1} {
			if restore(t.Context(), c.dbs["node-3"], bytes.NewReader(whole[:length])) == nil {
				t.Errorf("%d of %d bytes count as a backup", length, len(whole))
			}
		}
		must(t, restore(t.Context(), c.dbs["node-3"], &file))
		c.expectValues(t, values)
	})
}

func TestAnEmptyClusterHasABackupToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		var file bytes.Buffer
		must(t, backup(t.Context(), c.dbs["node-1"], &file))
		must(t, restore(t.Context(), c.dbs["node-1"], &file))
		c.expectValues(t, map[string]string{})
	})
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
		must(t, c.stores[id].Close())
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
