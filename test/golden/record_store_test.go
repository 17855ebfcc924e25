package golden

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// largeRepeats makes a [stalledTransaction] a large request, with several log entries in each partition.
const largeRepeats = 150_000

// recordStore gives one cluster a history, and saves it as a backup, after a clean stop, and after a kill.
func recordStore(t *testing.T) {
	plain := release.Build(t, "cmd/kvnode")
	edited := release.EditedNode(t)
	data := &storeData{
		JoinToken:   identity.NewToken(),
		Strings:     map[int]harness.Strings{0: {}, 1: {}, 15: {}},
		Collections: []*harness.Collections{{Database: 0}, {Database: 15}},
	}
	c := newRecording(t, localcluster.Options{Binary: edited, JoinToken: data.JoinToken})

	// The edited program takes a Raft snapshot after each change. In the end, the first node has a
	// late snapshot, the second one an early snapshot, and the third one only its log.
	c.Install(2, plain)
	c.settle()
	c.fill(data)
	c.awaitRaftSnapshot(0)
	c.awaitRaftSnapshot(1)
	// A clean stop moves the first keys into tables. Later ones may be only in the WAL.
	must(t, "stop", c.StopAll(c.ctx))
	c.Install(1, plain)
	c.settle()
	c.makeHistory(data)
	c.saveBackup("store-backup", data, "--users")
	must(t, "stop", c.StopAll(c.ctx))
	c.save("store-stopped", data)

	// Any node can be the coordinator of a transaction.
	c.Install(1, edited)
	c.Install(2, edited)
	c.settle()
	c.grow(data)
	c.killUnderLoad(data, []stalledTransaction{
		{0, "undecided", 1}, {0, "committed", 1}, {7, "undecided", 1}, {7, "committed", 1}, {0, "staged", largeRepeats},
	})
	c.save("store-killed", data)
}

// recordDecided needs a cluster of its own, because large requests wait for each other.
func recordDecided(t *testing.T) {
	c := newRecording(t, localcluster.Options{Binary: release.EditedNode(t)})
	c.settle()
	data := &storeData{Membership: c.membership(), MinInSync: c.status().MinInSync, Strings: map[int]harness.Strings{0: {}}}
	c.killUnderLoad(data, []stalledTransaction{{7, "committed", largeRepeats}})
	c.save("store-decided", data)
}

// fill creates every kind of data.
func (c recording) fill(data *storeData) {
	c.t.Helper()
	data.Membership = c.membership()
	data.MinInSync = c.status().MinInSync
	data.Users = harness.CreateUsers(c.ctl)
	data.Strings[0].AddLarge(c.t, c.ctx, c.owner, 1<<20-1) // the largest value of an ordinary request
	data.Strings[1].AddLarge(c.t, c.ctx, c.owner.Database(1), 3<<20)
	c.grow(data)
}

// makeHistory adds a failover and the commands of an operator to the Raft log.
func (c recording) makeHistory(data *storeData) {
	c.t.Helper()
	must(c.t, "kill", c.Kill9(c.ctx, 2))
	must(c.t, "wait", c.WaitReady(c.ctx))
	c.grow(data)
	c.settle()
	c.ctl("node", "weight", "node-2", "2")
	c.ctl("node", "weight", "node-2", "1")
	for _, replicas := range []int{3, data.MinInSync} {
		c.ctl("cluster", "set", "--yes", "--min-in-sync", fmt.Sprint(replicas))
		await.True(c.t, "the new MinInSync", func() bool { return c.status().MinInSync == replicas })
	}
	c.settle()
	data.FencingToken = c.lockOnce()
}

// awaitRaftSnapshot waits until a node has a Raft snapshot that includes the users.
func (c recording) awaitRaftSnapshot(node int) {
	c.t.Helper()
	await.True(c.t, "a Raft snapshot", func() bool {
		files, err := filepath.Glob(filepath.Join(c.Nodes()[node].DataDir, "raft", "snapshots", "*[0-9]", "state.bin"))
		must(c.t, "list the snapshots", err)
		return slices.ContainsFunc(files, func(file string) bool {
			state, err := os.ReadFile(file)
			return err == nil && bytes.Contains(state, []byte("reader"))
		})
	})
}

// killUnderLoad kills all nodes while clients write, as soon as the given transactions hang.
func (c recording) killUnderLoad(data *storeData, stalled []stalledTransaction) {
	c.t.Helper()
	for _, s := range stalled {
		for _, key := range s.keys() {
			_, err := c.owner.Database(s.Database).Set(c.ctx, key, []byte("before"))
			must(c.t, "set", err)
		}
	}
	l := c.newLoad()
	written := l.repeat(c.t, func(i int64) error {
		key := fmt.Sprint("load/", i)
		_, err := c.owner.Set(l.ctx, key, []byte(key))
		return err
	})
	incremented := l.repeat(c.t, func(int64) error {
		var increments []api.Command
		for _, key := range ledgerKeys {
			increments = append(increments, api.Command{Op: api.OpIncrement, Key: []byte(key), Delta: 1})
		}
		_, err := c.owner.Batch(l.ctx, increments...)
		return err
	})
	// The large request is the last of the list and starts first. It takes long, and the nodes would
	// resolve the others meanwhile.
	for _, s := range slices.Backward(stalled) {
		own := c.newClient() // a stalled request holds up its connection
		l.writers.Go(func() { _ = s.set(l.ctx, own, s.newValue()) })
		line := fmt.Sprintf("stalled: db%02d%s", s.Database, s.Stage)
		await.True(c.t, "the log line "+line, func() bool { return c.logged(line) > 0 })
	}
	must(c.t, "kill", c.KillAll(c.ctx))
	l.stop()
	for i := range written.Load() {
		data.Acknowledged = append(data.Acknowledged, fmt.Sprint("load/", i))
	}
	data.Increments = incremented.Load()
	data.Stalled = stalled
}
