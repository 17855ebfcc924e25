package exchange

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// fillRedis runs commands that are given as scripts, in which n is more than two parts.
func fillRedis(t *testing.T, c *redis.Client, scripts ...string) {
	t.Helper()
	for _, script := range scripts {
		if err := c.Eval(t.Context(), "local n, call = 2100, redis.call "+script+" return 1", nil).Err(); err != nil {
			t.Fatal(err)
		}
	}
}

// meddler is a sink that calls a function after each record.
type meddler struct {
	collector
	after func(bulk.Record)
}

func (m *meddler) Add(r bulk.Record) error {
	m.after(r)
	return m.collector.Add(r)
}

func gatherRedis(t *testing.T, c *redis.Client, after func(bulk.Record)) (keys map[string]bulk.Record, said string, err error) {
	t.Helper()
	server, err := ParseRedis("redis://"+c.Options().Addr, redisPassword, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	sink := &meddler{after: after}
	if err := server.Read(t.Context(), time.Now, sink); err != nil {
		return nil, sink.said, err
	}
	keys, err = sink.gathered()
	return keys, sink.said, err
}

func TestRedisGivesItsCollectionsInParts(t *testing.T) {
	c := startRedis(t, 0)
	fillRedis(t, c,
		`for i = 1, n do call('hset', 'hash', i, 'v') call('rpush', 'list', i) call('sadd', 'set', i) end`,
		`for i = 1, n do call('zadd', 'zset', 1.5, i) call('xadd', 'stream', i .. '-0', 'f', 'v') end`,
		`call('xdel', 'stream', '1-0') call('xadd', 'stream', '9999-0', 'f', 'v') call('xgroup', 'create', 'stream', 'g', '$')`,
		`call('xadd', 'emptied', '7-1', 'f', 'v') call('xdel', 'emptied', '7-1') call('expire', 'list', 3600)`,
		`call('hset', 'small', 'z', '1', 'a', '\255') call('expire', 'small', 3600)`,
		`for i = 1, n do call('rpush', 'huge', i) end call('rpush', 'huge', string.rep('x', 2^24 + 2^13 + 1))`,
	)
	for _, rights := range []string{"+memory", "-memory"} {
		if err := c.Do(t.Context(), "acl", "setuser", "default", rights).Err(); err != nil {
			t.Fatal(err)
		}
		keys, said, err := gatherRedis(t, c, func(r bulk.Record) {
			if len(r.Part.Elements) > 2*redisPartElements && r.Key != "set" { // Redis may keep numbers in one piece
				t.Errorf("a part of %v has %d elements", r, len(r.Part.Elements))
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for key, r := range keys {
			distinct := map[string]bool{}
			for _, e := range r.Part.Elements {
				distinct[string(e[0])] = true
			}
			got[key] = fmt.Sprint(r.Part.Type, " ", len(distinct), " ", !r.Expires.IsZero(), " ", r.Part.State)
		}
		want := map[string]string{
			"hash": "hash 2100 false ", "list": "list 2100 true ", "set": "set 2100 false ", "zset": "zset 2100 false ", "small": "hash 2 true ",
			"stream":  "stream 2100 false last_id=9999-0 max_deleted_id=1-0 entries_added=2101",
			"emptied": "stream 0 false last_id=7-1 max_deleted_id=7-1 entries_added=1",
		}
		if !maps.Equal(got, want) {
			t.Fatalf("%s: %q", rights, got)
		}
		some := fmt.Sprintf("%s", slices.Concat(keys["small"].Part.Elements, keys["list"].Part.Elements[999:1001]))
		if some != "[[z 1] [a \xff] [1000] [1001]]" {
			t.Errorf("%s: %q", rights, some)
		}
		if !strings.Contains(said, `"huge": an element has more`) || !strings.Contains(said, `"stream": without their consumer groups`) {
			t.Errorf("%s: %q", rights, said)
		}
	}
}

func TestRedisCollectionThatChangesIsWholeOrAbsent(t *testing.T) {
	c := startRedis(t, 0)
	fillRedis(t, c, `for i = 1, n do call('rpush', 'list', i) call('hset', 'deleted', i, i) end`)
	pops := 1
	meddle := func(r bulk.Record) {
		if r.Key == "deleted" {
			c.Del(t.Context(), r.Key)
		} else if pops > 0 {
			pops--
			c.LMove(t.Context(), r.Key, r.Key, "right", "left")
		}
	}
	keys, _, err := gatherRedis(t, c, meddle)
	if err != nil || len(keys) != 1 {
		t.Fatalf("%d keys, %v", len(keys), err)
	}
	want := fmt.Sprint(c.LRange(t.Context(), "list", 0, -1).Val())
	if got := fmt.Sprintf("%s", slices.Concat(keys["list"].Part.Elements...)); got != want {
		t.Errorf("the list is %.100s, want %.100s", got, want)
	}

	pops = 100
	if _, _, err := gatherRedis(t, c, meddle); !errors.Is(err, errListChanges) {
		t.Errorf("a list that never rests: %v", err)
	}
}
