package replicated

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

func TestTwoOlderDisksDoNotEraseTheUpdatesOfTheThird(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, clusterkit.Config{PartitionCount: 1}, newLedger, Options{})
		c.WaitHealthy()
		update := func(key, tag string) {
			c.Eventually("the update "+tag, func() bool {
				_, err := c.store("node-1").UpdateOnce(t.Context(), key, []byte(tag), tag)
				return err == nil
			})
		}
		update("k", "kept")
		outdated := []string{"node-1", "node-2"}
		synctest.Wait() // the nodes change no file until time passes
		for _, id := range outdated {
			if err := os.CopyFS(c.Dir(id)+".copy", os.DirFS(c.Dir(id))); err != nil {
				t.Fatal(err)
			}
		}
		update("a", "first-lost")
		update("b", "second-lost")
		for _, id := range c.IDs() {
			c.Kill(id)
		}
		for _, id := range outdated {
			if err := errors.Join(os.RemoveAll(c.Dir(id)), os.Rename(c.Dir(id)+".copy", c.Dir(id))); err != nil {
				t.Fatal(err)
			}
			c.Restart(id)
		}
		update("k", "new")
		c.Restart("node-3")
		c.WaitHealthy()

		files, _ := filepath.Glob(filepath.Join(c.Dir("node-3"), "replicated", "quarantine", "*"))
		hasBoth := func(name string) bool {
			content, _ := os.ReadFile(name)
			return bytes.Contains(content, []byte("first-lost")) && bytes.Contains(content, []byte("second-lost"))
		}
		if !slices.ContainsFunc(files, hasBoth) {
			t.Errorf("none of %q has the lost updates", files)
		}
	})
}
