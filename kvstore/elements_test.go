package kvstore_test

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func mustRun(t *testing.T, kv *client.Client, args ...string) api.Reply {
	t.Helper()
	reply, err := kv.Command(t.Context(), args...)
	must(t, err)
	return reply
}

// fillEachType stores a collection of each type under the name of that type, and returns their elements.
func fillEachType(t *testing.T, kv *client.Client, count int) map[string][]api.Element {
	t.Helper()
	elements := map[string][]api.Element{}
	var commands [][]string
	add := func(name, kind string, e api.Element, args ...string) {
		commands = append(commands, append([]string{name, kind}, args...))
		elements[kind] = append(elements[kind], e)
	}
	for i := range count {
		name := fmt.Sprintf("%04d\xff%s", i, strings.Repeat("x", 10))
		id := fmt.Sprintf("%d-1", i)
		score := float64(i) / 3
		if i == count-1 {
			score = math.Inf(1)
		}
		field := api.Element{Field: []byte(name), Value: []byte{}}
		add("HSET", api.TypeHash, field, name, "")
		add("RPUSH", api.TypeList, api.Element{Value: []byte(name)}, name)
		add("SADD", api.TypeSet, api.Element{Value: []byte(name)}, name)
		add("ZADD", api.TypeSortedSet, api.Element{Value: []byte(name), Score: &score}, kvwire.FormatScore(score), name)
		add("XADD", api.TypeStream, api.Element{ID: id, Fields: []api.Element{field}}, id, name, "")
	}
	_, err := kv.Commands(t.Context(), commands...)
	must(t, err)
	return elements
}

func TestElementsOfEveryTypeComeInPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, limit = 520, 130
		kv := testworld.Start(t).Client(client.Config{}).Database(3)
		for kind, want := range fillEachType(t, kv, count) {
			var got []api.Element
			pages := 0
			for page, err := range kv.ElementPages(t.Context(), kind, limit) {
				must(t, err)
				if page.Type != kind || page.Length != count || page.Version == "" {
					t.Errorf("%s: a page has the type %s, the length %d and the version %q", kind, page.Type, page.Length, page.Version)
				}
				got = append(got, page.Elements...)
				pages++
			}
			if kind == api.TypeHash || kind == api.TypeSet {
				slices.SortFunc(got, func(a, b api.Element) int {
					return slices.Compare(slices.Concat(a.Field, a.Value), slices.Concat(b.Field, b.Value))
				})
			}
			if pages < 2 || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: the %d elements in %d pages are not those that were written", kind, len(got), pages)
			}
			if got, err := kv.Type(t.Context(), kind); got != kind {
				t.Errorf("%s: the type is %q, %v", kind, got, err)
			}
			if _, err := kv.Get(t.Context(), kind); !api.IsWrongType(err) {
				t.Errorf("%s: get returns %v", kind, err)
			}
		}
	})
}

func TestAPageThatIsTooLargeGetsFewerElements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const entries = 8
		kv := testworld.Start(t).Client(client.Config{})
		fields := slices.Repeat([]string{"f", "v"}, limits.Small.Items/entries/2)
		for range entries {
			mustRun(t, kv, append([]string{"XADD", "wide", "*"}, fields...)...)
		}
		for page, err := range kv.ElementPages(t.Context(), "wide", api.MaxElements) {
			if err != nil || len(page.Elements) == entries {
				t.Fatalf("the whole stream fits into a page: %v", err)
			}
		}
		got := 0
		for entry, err := range kv.Elements(t.Context(), "wide") {
			must(t, err)
			got += 2 * len(entry.Fields)
		}
		if got != entries*len(fields) {
			t.Errorf("got %d fields and values, want %d", got, entries*len(fields))
		}
	})
}

func TestCollectionsOverHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()))
		loginOf := func(role api.Role) identity.Login {
			token, err := w.Users().Put(t.Context(), api.User{Name: string(role), Role: role, Prefixes: []string{"app:"}})
			must(t, err)
			return identity.Login{Token: token}
		}
		writer, reader := loginOf(api.RoleReadWrite), loginOf(api.RoleReadOnly)
		const push = `{"id":{"client":"c","seq":1},"commands":[["RPUSH","app:l","a","b"]]}`
		checkCommands(w, writer, "",
			commandCase{push, 200, `[2]`},
			commandCase{push, 200, `[2]`},
			commandCase{`{"commands":[["HSET","app:h","name","Ann"],["HGETALL","app:h"],["SET","app:s",""]]}`, 200, `[1,{"name":"Ann"},"OK"]`},
			commandCase{`{"commands":[["ZADD","app:z",0.5,"a","-inf","b"],["ZRANGE","app:z",0,-1,"WITHSCORES"]]}`, 200, `[2,[["b","-inf"],["a",0.5]]]`},
			commandCase{`{"commands":[["XADD","app:x","1-1","f","v"],["XREAD","STREAMS","app:x",0]]}`, 200, `{"app:x":[["1-1",["f","v"]]]}`},
			commandCase{`{"commands":[["BLPOP","app:none",0],["XREAD","BLOCK",0,"STREAMS","app:x","$"]]}`, 200, `[null,null]`},
			commandCase{`{"commands":[["LPOP","app:h"]]}`, 400, `"reason":"wrong_type"`},
			commandCase{`{"commands":[["LMOVE","app:l","other","LEFT","LEFT"]]}`, 403, "forbidden"},
			commandCase{`{"commands":[["EVAL","return redis.call('LLEN','other')",0]]}`, 403, "forbidden"},
		)
		checkCommands(w, reader, "",
			commandCase{push, 403, "forbidden"},
			commandCase{`{"commands":[["EVAL","return redis.call('LLEN','app:l')",0]]}`, 200, `[2]`},
			commandCase{`{"commands":[["EVAL","return redis.call('LPOP','app:l')",0]]}`, 403, "forbidden"},
		)
		for target, want := range map[string]string{
			"app:l?limit=1":          `"elements":[{"value":"a"}],"cursor":"list:1"}`,
			"app:l?cursor=list:1":    `"elements":[{"value":"b"}]}`,
			"app:z":                  `[{"value":"b","score":"-inf"},{"value":"a","score":0.5}]`,
			"app:x":                  `[{"id":"1-1","fields":[{"field":"f","value":"v"}]}]`,
			"app:gone?cursor=hash:7": `{"type":"hash","length":0,"elements":[]}`,
			"app:gone":               `"not_found"`,
			"app:s":                  `"type":"string"`,
			"app:h?cursor=list:1":    `"wrong_type"`,
			"app:l?cursor=list:-1":   "query cursor is not valid",
			"app:l?limit=1001":       "from 1 to 1000",
			"other":                  `"forbidden"`,
			"other?cursor=list:0":    `"forbidden"`,
		} {
			if _, got := w.Send(reader, "GET "+kvwire.PathElements+target, nil); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", target, got, want)
			}
		}
		_, err := w.Client(client.Config{Token: reader.Token}).Command(t.Context(), "EVAL", "return redis.call('GET','app:l')", "0")
		if !api.IsWrongType(err) {
			t.Errorf("a script that reads a list as a string returns %v", err)
		}
	})
}

func TestWatchesReportCollectionsWithoutValuesOrPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.StartThree(t)[0]
		kv := w.Client(client.Config{})
		next := w.Watch(w.HTTPAddr, identity.Login{})
		expect := func(want client.Change) {
			t.Helper()
			changes, err := next()
			must(t, err)
			changes[0].Version = ""
			if !reflect.DeepEqual(changes, []client.Change{want}) {
				t.Errorf("got %+v, want %+v", changes, want)
			}
		}
		for key := range strings.FieldsSeq("a b c d") { // some have another node as their primary
			mustRun(t, kv, append([]string{"RPUSH", key}, slices.Repeat([]string{strings.Repeat("x", 100)}, 300)...)...)
			expect(client.Change{Key: key, Type: api.TypeList})
			mustRun(t, kv, "LSET", key, "150", "y")
			expect(client.Change{Key: key, Type: api.TypeList})
			must(t, kv.Delete(t.Context(), key))
			expect(client.Change{Key: key, Deleted: true})
		}
	})
}

func TestTrackingInvalidatesACollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartThree(t)
		kv := nodes[1].Client(client.Config{})
		mustRun(t, kv, append([]string{"RPUSH", api.TypeList}, slices.Repeat([]string{strings.Repeat("x", 200)}, 100)...)...)
		cached := nodes[0].Cluster.RedisWith(redis.Options{Addr: nodes[0].RedisAddr, ClientSideCacheConfig: &redis.ClientSideCacheConfig{}})
		for i := range 3 {
			value := strconv.Itoa(i)
			mustRun(t, kv, "HSET", api.TypeHash, "field", value)
			mustRun(t, kv, "LSET", api.TypeList, "50", value)
			await.True(t, "the value "+value+" from the cache", func() bool {
				before := nodes[0].Status().ClientRequests()
				field := cached.HGet(t.Context(), api.TypeHash, "field").Val()
				item := cached.LIndex(t.Context(), api.TypeList, 50).Val()
				return field == value && item == value && nodes[0].Status().ClientRequests() == before
			})
		}
	})
}

func TestUsageHasTheBytesOfPagesAndOneKeyForACollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const items, itemBytes = 200, 500
		const database = 2
		kv := testworld.Start(t).Client(client.Config{}).Database(database)
		awaitUsage := func(keys, leastBytes, mostBytes int64) {
			t.Helper()
			await.NoError(t, "the usage", func() error {
				status, err := kv.Status(t.Context())
				must(t, err)
				var total, share api.Usage
				for _, p := range status.Partitions {
					if p.Usage == nil {
						return errors.New("it is unknown")
					}
					total = total.Plus(*p.Usage)
					share = share.Plus(p.Usage.In(database))
				}
				if share.Bytes != total.Bytes {
					return fmt.Errorf("the database has %d of %d bytes", share.Bytes, total.Bytes)
				}
				if total.Keys != keys || total.Bytes < leastBytes || total.Bytes > mostBytes {
					return fmt.Errorf("it is %+v", total)
				}
				return nil
			})
		}
		mustRun(t, kv, append([]string{"RPUSH", "list"}, slices.Repeat([]string{strings.Repeat("x", itemBytes)}, items)...)...)
		awaitUsage(1, items*itemBytes, items*itemBytes*11/10)
		must(t, kv.Delete(t.Context(), "list"))
		awaitUsage(0, 0, 0)
	})
}

func TestACollectionIsNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kv := testworld.StartThree(t)[0].Client(client.Config{})
		for name := range strings.FieldsSeq("a b c") {
			held, err := kv.TryLock(t.Context(), name, time.Minute)
			must(t, err)
			_, err = kv.Commands(t.Context(), []string{"DEL", kvwire.LockKey(name)}, []string{"SADD", kvwire.LockKey(name), "1"})
			must(t, err)
			if err := held.Unlock(t.Context()); !errors.Is(err, api.ErrConditionFailed) {
				t.Errorf("unlock: got %v, want a lost lock", err)
			}
			_, tryErr := kv.TryLock(t.Context(), name, time.Minute)
			_, waitErr := kv.Lock(t.Context(), name, time.Minute)
			for _, err := range []error{tryErr, waitErr} {
				if !errors.Is(err, api.ErrConflict) || !strings.Contains(err.Error(), "holds a collection") {
					t.Errorf("lock: got %v", err)
				}
			}
		}
	})
}

// The home looks each member up in the pages of the other primary.
func TestManyLookupsInASetOfAnotherNodeFinishInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 6000
		nodes := testworld.StartThree(t)
		c := nodes[0].Cluster
		kv := nodes[0].Client(client.Config{})
		keys := []string{nodes[0].OwnKey(), nodes[1].OwnKey()}
		for _, key := range keys {
			add := []string{"SADD", key}
			for i := range members {
				add = append(add, fmt.Sprintf("%032d", i))
			}
			mustRun(t, kv, add...)
		}
		for _, from := range c.IDs() {
			for _, to := range c.IDs() {
				c.SetDelay(from, to, 10*time.Millisecond)
			}
		}
		for range keys {
			nodes[0].RawRedis().Want("SDIFFSTORE {"+keys[0]+"}rest "+strings.Join(keys, " "), "0")
			slices.Reverse(keys)
		}
	})
}
