package scenarios

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// logEntries returns the length of all logs together. A version ends with the number of its entry.
func (w *world) logEntries() (entries int) {
	for partition := range w.Map().Partitions {
		version, err := w.kv.Set(w.t.Context(), w.keyIn(partition), nil)
		must(w.t, "set", err)
		_, number, _ := strings.Cut(version, ".")
		lsn, err := strconv.Atoi(number)
		must(w.t, "parse the version", err)
		entries += lsn
	}
	return entries
}

func pairsOf(keys []string, value string) (pairs []any) {
	for _, key := range keys {
		pairs = append(pairs, key, value)
	}
	return pairs
}

// Alone, a write of ten keys takes 14 log entries.
func TestWritesAcrossManyPartitionsShareCommits(t *testing.T) {
	const clients, rounds, most = 32, 10, 5
	run(t, partitions(16), func(t *testing.T, w *world) {
		w.settle()
		w.setAllRoundTrips(time.Millisecond)
		r := w.redisWithoutRetries("node-1")
		mset := func(keys []string) error { return r.MSet(t.Context(), pairsOf(keys, "v")...).Err() }
		batch := func(keys []string) error {
			var commands []api.Command
			for _, key := range keys {
				commands = append(commands, api.Command{Op: api.OpSet, Key: []byte(key), Value: []byte("v")})
			}
			_, err := w.kv.Batch(t.Context(), commands...)
			return err
		}
		for _, tc := range []struct {
			name  string
			write func(keys []string) error
		}{{"MSET", mset}, {"Batch", batch}} {
			before := w.logEntries()
			var writers sync.WaitGroup
			for client := range clients {
				writers.Go(func() {
					for round := range rounds {
						var keys []string
						for i := range 10 {
							keys = append(keys, fmt.Sprint(tc.name, client, "/", round, "/", i*7919))
						}
						if err := tc.write(keys); err != nil {
							t.Errorf("%s: %v", tc.name, err)
						}
					}
				})
			}
			writers.Wait()
			each := float64(w.logEntries()-before) / (clients * rounds)
			t.Logf("%s takes %.1f log entries", tc.name, each)
			if each > most {
				t.Errorf("%s of ten keys takes %.1f log entries, want at most %v", tc.name, each, most)
			}
		}
	})
}

func TestWritesThatShareCommitsStayAtomic(t *testing.T) {
	run(t, partitions(16), func(t *testing.T, w *world) {
		w.setAllRoundTrips(time.Millisecond)
		var clients sync.WaitGroup
		defer clients.Wait()
		for client := range 24 {
			r := w.redisWithoutRetries(w.IDs()[client%3])
			var keys []string // three clients, one on each node, have the same keys
			for i := range 8 {
				keys = append(keys, fmt.Sprint("set", client/3, "/", i))
			}
			clients.Go(func() {
				for round := range 5 {
					if err := r.MSet(t.Context(), pairsOf(keys, fmt.Sprint(client, "/", round))...).Err(); err != nil {
						t.Errorf("MSET: %v", err)
					}
					values, err := r.MGet(t.Context(), keys...).Result()
					if err != nil || len(slices.Compact(slices.Clone(values))) != 1 {
						t.Errorf("MGET returns %v, %v, want the values of one MSET", values, err)
					}
				}
			})
		}
	})
}

func TestAnUnavailablePartitionFailsOnlyItsOwnWritesInASharedGroup(t *testing.T) {
	config := kvtest.Config{Nodes: 5, Cluster: clusterkit.Config{PartitionCount: 32, ReplicationFactor: 2, MinInSync: 1}}
	run(t, config, func(t *testing.T, w *world) {
		lost, victims, here, _ := w.keysForAnOutage()
		var spared []string
		for _, p := range w.Map().Partitions {
			if !slices.ContainsFunc(p.InSync, func(m topology.Member) bool { return slices.Contains(victims, m.Node) }) {
				spared = append(spared, w.keyIn(p.Index))
			}
		}
		if len(spared) < 4 {
			t.Fatalf("only %d partitions have no replica on %v", len(spared), victims)
		}
		r := w.redisWithoutRetries(w.WaitPrimary(here))
		for _, id := range victims {
			w.Kill(id)
		}

		var clients sync.WaitGroup
		defer clients.Wait()
		for client := range 30 {
			var keys []string
			for _, tag := range spared {
				keys = append(keys, fmt.Sprintf("{%s}%d", tag, client))
			}
			fails := client%10 == 9
			if fails {
				keys = append(keys, fmt.Sprintf("{%s}%d", lost, client))
			}
			clients.Go(func() {
				began := time.Now()
				err := r.MSet(t.Context(), pairsOf(keys, "v")...).Err()
				if took := time.Since(began); (err != nil) != fails || !fails && took > 500*time.Millisecond {
					t.Errorf("MSET of %v returns %v after %v", keys, err, took)
				}
			})
		}
	})
}
