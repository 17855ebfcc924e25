package main

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// nodeForLargeRequests starts a cluster of one node, whose large requests may write dataMiB.
func nodeForLargeRequests(t *testing.T, dataMiB int64) *kvtest.Cluster {
	config := singleNode(2)
	config.Options = func(_ *clusterkit.Options, o *kvstore.Options) { o.MemoryBudget = (192 + 8*dataMiB) << 20 }
	return kvtest.New(t, config)
}

func TestLargeValuesOfEachTypeSurviveEachFormat(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		cluster := nodeForLargeRequests(t, 16)
		c, o := cluster.Client(), operatorOf(t, cluster)
		large := strings.Repeat("v", 1<<20)
		for _, command := range [][]string{
			{"SET", "string", large},
			{"RPUSH", "list", "first", large, "last"},
			{"HSET", "hash", "small", "1", "large", large + "\xff"},
			{"SADD", "set", large},
			{"ZADD", "zset", "1", "low", "2", large, "3", "high"},
			{"XADD", "stream", "1-1", "large", large},
		} {
			runCommands(t, c, command)
		}
		want := contentOf(t, c)

		t.Chdir(t.TempDir())
		for name, commands := range map[string][2]string{"monday": {"backup", "restore"}, "all.jsonl": {"export", "import"}, "all.csv": {"export", "import"}} {
			o.run(commands[0], name)
			runCommands(t, c, strings.Fields("DEL string list hash set zset stream"))
			o.run(commands[1], name)
			if !maps.Equal(contentOf(t, c), want) {
				t.Fatalf("the keys from %s differ", name)
			}
		}
		o.says("import all.jsonl", "0 keys imported, 6 unchanged")
	})
}

func TestANodeRestoresTheLargestElementThatItAccepts(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		cluster := nodeForLargeRequests(t, 16)
		c, o := cluster.Client(), operatorOf(t, cluster)
		r := cluster.Redis("node-1")
		largest := strings.Repeat("e", api.MaxLargeValueBytes)
		runCommands(t, c, []string{"RPUSH", "list", largest, "last"})

		// At this rate the element takes longer than a node keeps a snapshot that is not read.
		dir := filepath.Join(t.TempDir(), "monday")
		began := time.Now()
		o.run("backup", dir, "--rate", "100KiB")
		if took := time.Since(began); took < 150*time.Second {
			t.Errorf("the backup has ignored its rate, and took %v of virtual time", took)
		}
		manifest, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
		if err != nil || !strings.Contains(string(manifest), `"format": 5`) {
			t.Errorf("an earlier kvctl would begin to restore this: %s, %v", manifest, err)
		}

		runCommands(t, c, []string{"DEL", "list"})
		o.run("restore", dir)
		if got := r.LRange(t.Context(), "list", 0, -1).Val(); !slices.Equal(got, []string{largest, "last"}) {
			t.Errorf("the list differs, and has %d elements", len(got))
		}
	})
}

func TestANodeWithLittleMemoryRestoresTheLargestValueThatItCanMake(t *testing.T) {
	need.FullSpeed(t)
	for dataMiB, length := range map[int64]int{4: 9<<20 - 1000, 8: api.MaxLargeValueBytes} {
		synctest.Test(t, func(t *testing.T) {
			cluster := nodeForLargeRequests(t, dataMiB)
			c, o := cluster.Client(), operatorOf(t, cluster)
			runCommands(t, c, []string{"SETRANGE", "bitmap", strconv.Itoa(length - 1), "x"})
			dir := filepath.Join(t.TempDir(), "monday")
			o.run("backup", dir)
			runCommands(t, c, []string{"DEL", "bitmap"})
			o.run("restore", dir)
			if got := o.run("run", "STRLEN", "bitmap"); !strings.Contains(got, strconv.Itoa(length)) {
				t.Errorf("the length is %s, want %d", got, length)
			}
		})
	}
}

func TestAnImportSaysWhyTheClusterRefusesALargeValue(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, nodeForLargeRequests(t, 4))
		row := "key,value\nphoto," + strings.Repeat("v", 10<<20) + "\n"
		got := o.try(t.Context(), row, "import", "-")
		if got.code == session.ExitOK || !strings.Contains(got.stderr, `key "photo" (line 2)`) || !strings.Contains(got.stderr, "raise its MEMORY_BUDGET") {
			t.Errorf("%+v, want the key and the fix", got)
		}
	})
}

func TestAnImportComparesValuesThatDoNotFitIntoOneAnswer(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		cluster := nodeForLargeRequests(t, 4) // its answers have at most 17 MiB
		rows := []string{"key,value"}
		for i := range 5 {
			key := "{large}" + strconv.Itoa(i)
			runCommands(t, cluster.Client(), []string{"SETRANGE", key, "3600000", "x"})
			rows = append(rows, key+",small")
		}
		got := operatorOf(t, cluster).try(t.Context(), strings.Join(rows, "\n"), "import", "-", "--overwrite")
		if !strings.Contains(got.stdout, "(5 overwritten)") {
			t.Errorf("%+v", got)
		}
	})
}

func TestTheLargestValueReachesABackupThroughTheLog(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		config := threeNodes(2)
		config.Options = func(_ *clusterkit.Options, o *kvstore.Options) { o.MemoryBudget = 320 << 20 }
		cluster := kvtest.New(t, config)
		c := cluster.Client()
		keyIn := func(partition int, stem string) string {
			for topology.PartitionOf(topology.HashCRC16Slots, stem, 2) != partition {
				stem += "x"
			}
			return stem
		}
		// The backup copies partition 0 at once, and partition 1 in about a quarter of a minute.
		runCommands(t, c, []string{"SETRANGE", keyIn(1, "filler"), "2000000", "x"})
		other := cluster.IDs()[0]
		if other == cluster.Map().Partitions[0].Primary {
			other = cluster.IDs()[1]
		}
		o := operatorOf(t, cluster, "KVCTL_ENDPOINTS="+kvtest.HTTPAddr(other))
		dir := filepath.Join(t.TempDir(), "monday")
		ended := make(chan result, 1)
		go func() { ended <- o.try(t.Context(), "", "backup", dir, "--rate", "64KiB") }()

		<-time.After(2 * time.Second)
		last := strconv.Itoa(api.MaxLargeValueBytes - 1)
		runCommands(t, c, []string{"SETRANGE", keyIn(0, "largest"), last, "x"}, []string{"SET", keyIn(1, "small"), "1"})
		if got := <-ended; got.code != session.ExitOK || strings.Contains(got.stderr, "copied again") {
			t.Fatalf("%+v", got)
		}
		manifest, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
		must(t, "read the manifest", err)
		var m archive.Manifest
		must(t, "decode the manifest", json.Unmarshal(manifest, &m))
		if m.Keys() != 3 || !m.Files[0].LargeValues {
			t.Errorf("the backup lacks a key of the transaction: %s", manifest)
		}
	})
}

// Each request gives four keys of one partition the same value. On a slow disk, that takes longer than --timeout.
func TestAnExportOutlastsLargeRequestsAndHasEachWhole(t *testing.T) {
	need.FullSpeed(t)
	t.Run("from a copy", func(t *testing.T) { exportBesideLargeRequests(t, "all.jsonl") })
	// For CSV, the export also has to find out whether there are collections.
	t.Run("directly", func(t *testing.T) { exportBesideLargeRequests(t, "all.csv", "--split-transactions") })
}

func exportBesideLargeRequests(t *testing.T, name string, flags ...string) {
	synctest.Test(t, func(t *testing.T) {
		cluster := nodeForLargeRequests(t, 16)
		cluster.Disk("node-1").SetDelay(600 * time.Millisecond)
		delayClients(cluster)
		r := cluster.Redis("node-1").WithTimeout(time.Minute)

		load, stop := context.WithCancel(t.Context())
		var writing sync.WaitGroup
		defer writing.Wait()
		defer stop()
		var rounds atomic.Int32
		writing.Go(func() {
			for round := 0; load.Err() == nil; round++ {
				value := strconv.Itoa(round) + strings.Repeat(" ", 1<<20)
				if err := r.MSet(t.Context(), "{k}1", value, "{k}2", value, "{k}3", value, "{k}4", value).Err(); err != nil {
					t.Errorf("round %d: %v", round, err)
					return
				}
				rounds.Add(1)
			}
		})
		await.True(t, "the keys exist", func() bool { return rounds.Load() > 0 })

		file := filepath.Join(t.TempDir(), name)
		said := operatorOf(t, cluster).run(append([]string{"export", file, "--timeout", "4s"}, flags...)...)
		values := exportedValues(t, file)
		if len(values) != 4 || len(slices.Compact(values)) != 1 || strings.Contains(said, "partial transactions") {
			t.Errorf("the export has %d values, which are not from one request:\n%s", len(values), said)
		}
	})
}
