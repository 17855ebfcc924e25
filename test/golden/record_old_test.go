package golden

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/contents"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// growOld is like grow. For release 0.0.1, which has another JSON, it uses a Redis client.
func (c recording) growOld(data *storeData) {
	c.t.Helper()
	if c.release.Protocol > 0 {
		c.grow(data)
		return
	}
	options := &redis.ClusterOptions{ClusterStateReloadInterval: time.Second}
	for _, n := range c.Nodes() {
		if n.Running() {
			options.Addrs = append(options.Addrs, n.RESPAddr)
		}
	}
	rdb := redis.NewClusterClient(options)
	defer rdb.Close()
	keys := data.Strings[0]
	prefix := fmt.Sprint(contents.Prefix, len(keys), "/\x00\xff")
	// The old store splits the last two sizes, and later ones have a value log from 64 bytes on.
	const largest = 1<<20 - 1
	for i, size := range []int{0, 1, 63, 64, 65, 300, 5000, 70_000, largest - 30, largest - 29, largest} {
		key := fmt.Sprint(prefix, i)
		ttl := time.Duration(i%3) * 4 * contents.Decade
		value := bytes.Repeat(fmt.Appendf(nil, "<value %d>", len(keys)), size/8+1)[:size]
		await.NoError(c.t, "a write", func() error {
			// No pipeline: the client would repeat its rejected commands after the others.
			return errors.Join(
				rdb.Set(c.ctx, key, "overwritten", time.Minute).Err(),
				rdb.Set(c.ctx, key, value, ttl).Err(),
				rdb.Set(c.ctx, key+"expired", "gone", time.Millisecond).Err(),
				rdb.Set(c.ctx, key+"deleted", "gone", 0).Err(),
				rdb.Del(c.ctx, key+"deleted").Err(),
			)
		})
		got, err := c.owner.Get(c.ctx, key)
		must(c.t, "get", err)
		keys.Note(key, value, got.Version, ttl)
	}
}

// misplacePages runs the scripts with which release 0.3.0 corrupts collections outside database 0.
func (c recording) misplacePages(data *storeData, name string) {
	c.t.Helper()
	const script = `for i = 1, ARGV[1] do
		redis.call('RPUSH', KEYS[1], i)
		redis.call('HSET', KEYS[2], i, i)
		redis.call('SADD', KEYS[3], i)
		redis.call('ZADD', KEYS[4], i, i)
		redis.call('XADD', KEYS[5], i .. '-0', 'field', i)
	end
	return 0`
	// With a tag, the script runs in one partition. Without, it is a transaction.
	for _, prefix := range []string{"{" + name + "}", name + "/"} {
		_, err := c.owner.Database(1).Command(c.ctx, "EVAL", script, "5",
			prefix+"list", prefix+"hash", prefix+"set", prefix+"zset", prefix+"stream", fmt.Sprint(scriptedElements))
		must(c.t, "script", err)
		// The client retries this error until its timeout.
		await.NoError(c.t, "corrupted collections", func() error {
			err := c.readScripted(harness.Within(c.t, 2*time.Second), prefix)
			if !strings.Contains(fmt.Sprint(err), "missing or damaged") {
				return fmt.Errorf("the result is %w", err)
			}
			return nil
		})
		data.Misplaced = append(data.Misplaced, prefix)
	}
}

// recordSingleNodes saves one node of release 0.0.1 in the states that the tests of the converter need.
func recordSingleNodes(t *testing.T, r release.Release) {
	old := release.Build(t, r.Commit, "cmd/kvnode")
	wrong := release.Build(t, release.Protocol1, "cmd/kvnode")
	// flushed returns a stopped node that has all its keys in tables.
	flushed := func(t *testing.T, partitions int) (recording, *storeData) {
		c := newRecording(t, r, localcluster.Options{Binary: old, Nodes: 1, Env: []string{fmt.Sprint("PARTITION_COUNT=", partitions)}})
		c.startAll()
		data := &storeData{Membership: c.membership(), MinInSync: c.status().MinInSync, Strings: map[int]contents.Strings{0: {}}}
		c.growOld(data)
		for {
			must(t, "stop", c.StopAll(c.ctx))
			if name, _ := c.tableWith(fmt.Sprintf("<value %d>", len(data.Strings[0])-1)); name != "" {
				return c, data
			}
			c.startAll()
		}
	}
	t.Run("stopped", func(t *testing.T) {
		c, data := flushed(t, 1)
		c.save("single-stopped", data)
	})
	t.Run("killed", func(t *testing.T) {
		c, data := flushed(t, 2)
		c.startAll()
		c.growOld(data)
		must(t, "kill", c.KillAll(c.ctx))
		c.save("single-killed", data)
	})
	t.Run("after 0.1.0", func(t *testing.T) {
		c, data := flushed(t, 2)
		c.Install(0, wrong)
		c.wantExit(0, "wal: corrupt")
		c.save("single-after-0.1.0", data)
	})
}

func recordMembers(t *testing.T, r release.Release) {
	c := startApplication(t, r, "member")
	first := c.Nodes()[0]
	for i := range 64 {
		await.True(t, "a write of metadata", func() bool { return c.request(first, http.MethodPost, fmt.Sprint("/set/", i), "") == "<nil>" })
	}
	await.True(t, "the limit", func() bool {
		return strings.Contains(c.request(first, http.MethodPost, "/set/64", ""), "delete one first")
	})
	data := &memberData{Membership: c.membership()}
	await.True(t, "all metadata", func() bool {
		data.State = c.request(first, http.MethodGet, "/state", "")
		return strings.Contains(data.State, "64 entries")
	})
	if c.logged(startsEmpty) == 0 {
		t.Fatal("the hook has not logged the new partitions")
	}
	must(t, "stop", c.StopAll(c.ctx))
	c.save("member-stopped", data)
	c.settle()
	must(t, "kill", c.KillAll(c.ctx))
	c.save("member-killed", data)
}
