package scenarios

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// unreplicated returns three nodes with one replica of each partition, so that reads need other nodes too.
func unreplicated() kvtest.Config {
	return kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6, ReplicationFactor: 1, MinInSync: 1}}
}

// element returns a member or a value of 100 bytes. Fifteen of them no longer fit into the head of a collection.
func element(i int) string { return fmt.Sprintf("%0100d", i) }

// fillCollections adds the first elements to each key, with HSET, ZADD, SADD, RPUSH or XADD.
func (w *world) fillCollections(kv *client.Client, name string, keys []string, elements int) {
	w.t.Helper()
	var commands [][]string
	for _, key := range keys {
		command := []string{name, key}
		for i := range elements {
			switch name {
			case "XADD":
				commands = append(commands, []string{name, key, strconv.Itoa(i + 1), "field", element(i)})
			case "HSET", "ZADD":
				command = append(command, strconv.Itoa(i), element(i))
			default:
				command = append(command, element(i))
			}
		}
		if name != "XADD" {
			commands = append(commands, command)
		}
	}
	_, err := kv.Commands(w.t.Context(), commands...)
	must(w.t, name, err)
}

// perKey returns the commands for each key. In their text, "KEY" stands for the key.
func perKey(commands ...string) func(keys []string) [][]string {
	return func(keys []string) (all [][]string) {
		for _, key := range keys {
			for _, command := range commands {
				all = append(all, strings.Fields(strings.ReplaceAll(command, " KEY", " "+key)))
			}
		}
		return all
	}
}

// withKeys returns one command. In its text, "KEYS" stands for all keys, "N" for their number, and "IDS" for
// one stream ID per key.
func withKeys(command string) func(keys []string) [][]string {
	return func(keys []string) [][]string {
		expand := strings.NewReplacer("KEYS", strings.Join(keys, " "), " N ", fmt.Sprintf(" %d ", len(keys)), "IDS", strings.Repeat("7 ", len(keys)))
		return [][]string{strings.Fields(expand.Replace(command))}
	}
}

// loopOverKeys returns a script that runs the body for each key, and returns the variable sum.
func loopOverKeys(body string) func(keys []string) [][]string {
	return func(keys []string) [][]string {
		source := "local sum = 0; for i, key in ipairs(KEYS) do " + body + " end; return sum"
		return [][]string{append([]string{"EVAL", source, strconv.Itoa(len(keys))}, keys...)}
	}
}

// pagedRequest is a request on many collections that have pages.
type pagedRequest struct {
	name string
	// fill is the command that creates the collections.
	fill     string
	commands func(keys []string) [][]string
}

var pagedRequests = []pagedRequest{
	{"HSET", "HSET", perKey("HSET KEY 3 33 new 1")},
	{"HGET", "HSET", perKey("HGET KEY 3")},
	{"HMGET", "HSET", perKey("HMGET KEY 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19")},
	{"dependent commands", "HSET", perKey("HINCRBY KEY new 5", "HDEL KEY 14", "HINCRBY KEY new 5", "HLEN KEY")},
	{"a script for each key", "HSET", perKey("EVAL return(redis.call('HINCRBY',KEYS[1],'new',1)) 1 KEY")},
	{"a script that reads one field", "HSET", loopOverKeys("sum = sum + redis.call('HGET', key, 'new')")},
	{"a script that reads different fields", "HSET", loopOverKeys("sum = sum + redis.pcall('HGET', key, i % 14)")},
	{"a script that writes different fields", "HSET", loopOverKeys("sum = sum + redis.call('HSET', key, 'f' .. i, i)")},
	{"HGETALL", "HSET", perKey("HGETALL KEY")},
	{"DEL", "HSET", withKeys("DEL KEYS")},
	{"RPUSH and LPOP", "RPUSH", perKey("RPUSH KEY last", "LPOP KEY", "LINDEX KEY 7")},
	{"a script that pushes and trims", "RPUSH", loopOverKeys("sum = sum + redis.call('LPUSH', key, i); redis.call('LTRIM', key, 0, -3)")},
	{"RENAME", "RPUSH", perKey("RENAME KEY KEY:new", "LRANGE KEY:new 0 3")},
	{"SUNIONSTORE", "SADD", withKeys("SUNIONSTORE {one}union KEYS")},
	{"SINTER", "SADD", withKeys("SINTER KEYS")},
	{"SDIFF", "SADD", withKeys("SDIFF KEYS")},
	{"ZADD", "ZADD", perKey("ZADD KEY 1000 "+element(2), "ZPOPMIN KEY")},
	{"ZUNION", "ZADD", withKeys("ZUNION N KEYS WITHSCORES")},
	{"XADD", "XADD", perKey("XADD KEY 1000 field value")},
	{"XREAD", "XADD", withKeys("XREAD COUNT 2 STREAMS KEYS IDS")},
}

// Each request also runs on keys of one partition, where it fetches no pages. The replies must be the same.
func TestRoundTripsDoNotGrowWithTheCollections(t *testing.T) {
	for _, size := range []struct{ keys, elements, roundTrips int }{{60, 15, 6}, {60, 150, 16}} {
		t.Run(fmt.Sprint(size.keys, " keys with ", size.elements, " elements"), func(t *testing.T) {
			if size.elements > 15 {
				need.FullSpeed(t)
			}
			run(t, unreplicated(), func(t *testing.T, w *world) {
				kv := w.kv.Database(3)
				execute := func(commands [][]string) string {
					replies, err := kv.Commands(t.Context(), commands...)
					must(t, commands[0][0], err)
					text, err := json.Marshal(replies)
					must(t, "encode the replies", err)
					return strings.ReplaceAll(string(text), "{one}", "")
				}
				for i, request := range pagedRequests {
					spread := namesWithNumbers(request.fill, size.keys)
					together := namesWithNumbers("{one}"+request.fill, size.keys)
					if i == 0 || request.fill != pagedRequests[i-1].fill {
						w.fillCollections(kv, request.fill, slices.Concat(spread, together), size.elements)
					}
					want := execute(request.commands(together))
					<-time.After(100 * time.Millisecond)
					var got string
					roundTrips := w.RoundTrips(func() { got = execute(request.commands(spread)) })
					if roundTrips > size.roundTrips {
						t.Errorf("%s takes %d round trips, want at most %d", request.name, roundTrips, size.roundTrips)
					}
					if got != want {
						t.Errorf("%s returns %.300s, want %.300s", request.name, got, want)
					}
				}
			})
		})
	}
}

// execAll sends commands in one MULTI.
func (w *world) execAll(r *redis.Client, commands [][]any) {
	w.t.Helper()
	multi := r.TxPipeline()
	for _, command := range commands {
		multi.Do(w.t.Context(), command...)
	}
	_, err := multi.Exec(w.t.Context())
	must(w.t, "EXEC", err)
}

func TestAMultiOnManyHashesTakesFewRoundTrips(t *testing.T) {
	for _, count := range []int{1000, 10_000} {
		t.Run(fmt.Sprint(count, " hashes"), func(t *testing.T) {
			if count > 1000 {
				need.FullSpeed(t)
			}
			run(t, partitions(6), func(t *testing.T, w *world) {
				w.fillCollections(w.kv, "HSET", namesWithNumbers("key:", count), 15)
				r := w.redisWithoutRetries("node-1")
				w.wantRoundTrips("MULTI", 8, func() { w.execAll(r, forKeys(count, "HSET", "3", "changed")) })
				for i, got := range pipeline(t, r, forKeys(count, "HMGET", "3", "4")...) {
					if got != "[changed "+element(4)+"]" {
						t.Fatalf("hash %d has %s", i, got)
					}
				}
			})
		})
	}
}

func TestPipelinesAndRandomCommandsPrefetchTheirPages(t *testing.T) {
	run(t, partitions(6), func(t *testing.T, w *world) {
		const keys, members = 100, 60
		w.fillCollections(w.kv, "SADD", namesWithNumbers("key:", keys), members)
		r := w.redisWithoutRetries("node-1")
		var scripts [][]any
		for _, key := range namesWithNumbers("key:", keys) {
			scripts = append(scripts, []any{"EVAL", "for i = 1, 5 do redis.call('SPOP', KEYS[1]) end", 1, key})
		}
		w.wantRoundTrips("a pipeline of SPOPs", 8, func() { pipeline(t, r, forKeys(keys, "SPOP", 2)...) })
		w.wantRoundTrips("a pipeline of scripts", 8, func() { pipeline(t, r, scripts...) })
		for i, got := range pipeline(t, r, forKeys(keys, "SCARD")...) {
			if want := strconv.Itoa(members - 2*(2+5)); got != want {
				t.Fatalf("set %d has %s members, want %s", i, got, want)
			}
		}
	})
}

func TestManyCommandsOnLargeHashesShareTheirRoundTrips(t *testing.T) {
	run(t, unreplicated(), func(t *testing.T, w *world) {
		keys := []string{keyWithPrimary(w, "node-1"), keyWithPrimary(w, "node-2")}
		w.fillCollections(w.kv, "HSET", keys, 5000)
		var commands [][]any
		for field := range 1000 {
			commands = append(commands, []any{"HSET", keys[field%2], 5 * field, "changed"})
		}
		r := w.redisWithoutRetries("node-1")
		w.wantRoundTrips("MULTI", 8, func() { w.execAll(r, commands) })
	})
}

// These pages do not fit into the memory of a small request, which has no time to fetch the rest one by one.
func TestARequestWithTooManyPagesIsRetriedAsALargeOne(t *testing.T) {
	need.FullSpeed(t)
	run(t, unreplicated(), func(t *testing.T, w *world) {
		const keys = 1500
		r := w.redisWithoutRetries("node-1")
		w.execAll(r, forKeys(keys, "HSET", "field", strings.Repeat("v", 20_000)))
		w.setAllRoundTrips(20 * time.Millisecond)
		w.execAll(r, forKeys(keys, "HSETNX", "field", "other"))
	})
}
