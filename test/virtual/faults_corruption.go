package virtual

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// corruptKeys flips bits in different keys on different replicas of a partition. Another replica
// often loses data at the same time.
//
// Invariant: each key keeps an intact copy, even if a later fault of the episode takes a disk.
func corruptKeys(e *episode) {
	e.logs.damaged.Store(true)
	partition := e.rng.IntN(e.shape.partitions)
	e.corrupted = append(e.corrupted, partition)
	replicas := e.replicasOf(partition)
	flipsPerKey := len(replicas) - 2
	if flipsPerKey == 0 || e.rng.IntN(5) == 0 {
		flipsPerKey++
		e.lossy = true
	}
	keys := e.archive.acknowledged[partition][:oneOf(e.rng, 2, 2, coldKeys)]
	for i, key := range keys {
		for flip := range flipsPerKey {
			e.corruptValue(replicas[(i+flip)%len(replicas)], key)
		}
	}
	if e.rng.IntN(2) == 0 {
		e.startVerification(partition)
	}
	if !e.lossy && e.rng.IntN(4) > 0 {
		e.target = replicas[len(replicas)-1]
		oneOf(e.rng, onDisk("wipe"), onDisk("wipe"), onDisk("corrupt:log"), rollBackDisk)(e)
	}
}

// corruptValue flips a bit wherever the storage of a node has the value of an archived key.
func (e *episode) corruptValue(id, key string) {
	synctest.Wait() // the node now changes no files
	err := filepath.WalkDir(e.cluster.Dir(id), func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !holdsValues(name) {
			return err
		}
		content, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		offsets := offsetsOf(content, archivedValue(key))
		if len(offsets) > 0 {
			e.story.tell("flip a bit of %s on %s, in %s", key, id, filepath.Base(name))
		}
		return flipAt(name, offsets)
	})
	if err != nil {
		e.t.Fatal(err)
	}
}

// holdsValues reports whether a file is a table of Badger, or belongs to the value log.
func holdsValues(name string) bool {
	return filepath.Ext(name) == ".sst" || filepath.Base(filepath.Dir(name)) == "values"
}

func offsetsOf(content, value []byte) (offsets []int64) {
	for {
		at := bytes.LastIndex(content, value)
		if at < 0 {
			return offsets
		}
		offsets = append(offsets, int64(at))
		content = content[:at]
	}
}

// startVerification makes the replicas notice their corruption, so that later faults hit the repair.
func (e *episode) startVerification(partition int) {
	kv := e.adminClient()
	e.now("verify "+partitionID(partition), func() {
		e.workers.Go(func() {
			ctx, cancel := context.WithTimeout(e.t.Context(), operatorWaits)
			defer cancel()
			_, _ = kv.Verify(ctx, partitionID(partition)) // a fault may interrupt it
		})
	})
}

// demandRepair verifies a partition until all its replicas are intact, and then reads its cold keys.
func (e *episode) demandRepair(partition int) {
	id := partitionID(partition)
	err := await.Poll(healthyWithin, func() error {
		if err := e.checkHealth(); err != nil {
			return err
		}
		verified, err := e.adminClient().Verify(e.t.Context(), id)
		if err != nil {
			return err
		}
		if !verified.OK || len(verified.Copies) < e.shape.copies {
			return fmt.Errorf("its replicas are %+v", verified.Copies)
		}
		return e.checkHealth()
	})
	e.demandArchive(partition)
	if err != nil {
		e.fail(check.Corrupt, id, "it is not repaired after %s: %v", healthyWithin, err)
	}
	e.story.tell("%s is repaired", id)
}

func partitionID(partition int) string { return fmt.Sprint("partition-", partition) }
