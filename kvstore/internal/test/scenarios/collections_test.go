package scenarios

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func numbered(from, to int) (words []any) {
	for i := from; i < to; i++ {
		words = append(words, fmt.Sprintf("%040d", i))
	}
	return words
}

// Members move between three sets in different partitions, which have pages. Readers without locks
// must always find each member once, also while a primary dies.
func TestTransactionsSeeWholeCollectionsOfOtherPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 300
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 8}})
		ctx := t.Context()
		var keys []string
		for i := 0; len(keys) < 3; i++ {
			if key := fmt.Sprint("set", i); c.WaitPrimary(key) == c.IDs()[len(keys)] {
				keys = append(keys, key)
			}
		}
		all := numbered(0, members)
		for i, key := range keys {
			if err := c.Redis("node-1").SAdd(ctx, key, all[i*members/3:(i+1)*members/3]...).Err(); err != nil {
				t.Fatal(err)
			}
		}
		for _, link := range [][2]string{{"node-1", "node-2"}, {"node-2", "node-3"}, {"node-3", "node-1"}} {
			c.SetDelay(link[0], link[1], time.Millisecond)
		}

		const script = `local m = redis.call('spop', KEYS[1]); if m then redis.call('sadd', KEYS[2], m) end; return 0`
		var clients sync.WaitGroup
		for seed := range uint64(2) {
			random := rand.New(rand.NewPCG(seed, 0))
			mover, reader := c.Redis(c.IDs()[1+seed]), c.Redis(c.IDs()[2-seed])
			clients.Go(func() {
				for range 40 {
					from, to := keys[random.IntN(3)], keys[random.IntN(3)]
					mover.SMove(ctx, from, to, all[random.IntN(members)])
					mover.Eval(ctx, script, []string{from, to})
				}
			})
			clients.Go(func() {
				answers := 0
				for range 30 {
					if checkMembers(t, reader, keys, members) {
						answers++
					}
				}
				if answers < 20 {
					t.Errorf("only %d reads were answered", answers)
				}
			})
		}
		<-time.After(200 * time.Millisecond)
		c.Kill("node-1")
		clients.Wait()
	})
}

// checkMembers reads the sets in one transaction. It returns false if the cluster is unavailable.
func checkMembers(t *testing.T, reader *redis.Client, keys []string, members int) bool {
	answers, err := reader.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
		for _, key := range keys {
			p.SMembers(t.Context(), key)
		}
		return nil
	})
	if err != nil {
		if !strings.HasPrefix(err.Error(), "CLUSTERDOWN") || strings.Contains(err.Error(), "damaged") {
			t.Error(err)
		}
		return false
	}
	var found []string
	for _, answer := range answers {
		found = append(found, answer.(*redis.StringSliceCmd).Val()...)
	}
	count := len(found)
	slices.Sort(found)
	if distinct := len(slices.Compact(found)); count != members || distinct != members {
		t.Errorf("the sets have %d members, %d of them different, want %d", count, distinct, members)
	}
	return true
}

func TestCollectionsSurviveTheStorageAPowerCutAndAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 2}})
		ctx := t.Context()
		do := func(id string, args ...any) string {
			t.Helper()
			value, err := c.RedisWith(redis.Options{Addr: kvtest.RedisAddr(id), Protocol: 2}).Do(ctx, args...).Result()
			if err != nil {
				t.Fatal(args[0], err)
			}
			return fmt.Sprint(value)
		}
		var reads [][]any
		fill := func(size int) {
			key := func(kind string) string { return fmt.Sprint(kind, size) }
			words := numbered(0, size)
			do("node-1", slices.Concat([]any{"HSET", key("h")}, words)...)
			do("node-1", slices.Concat([]any{"RPUSH", key("l")}, words)...)
			do("node-1", slices.Concat([]any{"SADD", key("s")}, words)...)
			do("node-1", slices.Concat([]any{"ZADD", key("z")}, words)...)
			do("node-1", slices.Concat([]any{"XADD", key("x"), "*"}, words)...)
			reads = append(reads, []any{"HGETALL", key("h")}, []any{"LRANGE", key("l"), 0, -1}, []any{"SMEMBERS", key("s")},
				[]any{"ZRANGE", key("z"), 0, -1, "WITHSCORES"}, []any{"XRANGE", key("x"), "-", "+"})
		}
		readAll := func(id string) (all []string) {
			for _, read := range reads {
				all = append(all, do(id, "TYPE", read[1]), do(id, read...))
			}
			return all
		}
		fill(2)
		fill(2000)
		for _, partition := range []string{"partition-0", "partition-1"} {
			_, err := c.Client().Verify(ctx, partition) // it moves these to the storage
			must(t, "verify", err)
		}
		fill(200)
		want := readAll("node-1")

		c.PowerOff(c.IDs()...)
		for _, id := range c.IDs() {
			c.Restart(id)
		}
		c.WaitHealthy()
		if !slices.Equal(readAll("node-2"), want) {
			t.Fatal("the collections differ after the power cut")
		}

		// Only copies from snapshots remain.
		for _, id := range c.IDs() {
			c.Kill(id)
			c.Wipe(id)
			c.Restart(id)
			c.WaitHealthy()
		}
		if !slices.Equal(readAll("node-3"), want) || !slices.Equal(readAll("node-1"), want) {
			t.Fatal("the collections differ after they were copied")
		}
	})
}
