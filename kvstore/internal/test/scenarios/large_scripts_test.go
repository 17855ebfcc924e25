package scenarios

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// These scripts use one undeclared key for each job of a queue.
const (
	// addJobs does not look at these keys, so its first run finds them all.
	addJobs = `for i = 1, ARGV[1] do
		redis.call('HSET', 'job:' .. i, 'data', cjson.encode({size = i}))
		redis.call('RPUSH', KEYS[1], i)
	end
	return redis.call('LLEN', KEYS[1])`
	// sumJobs fails at the first that appears absent.
	sumJobs = `local total = 0
	for _, id in ipairs(redis.call('LRANGE', KEYS[1], 0, -1)) do
		total = total + cjson.decode(redis.call('HGET', 'job:' .. id, 'data')).size
	end
	return total`
	// drainJobs stops there.
	drainJobs = `local drained = 0
	while true do
		local id = redis.call('LPOP', KEYS[1])
		if not id or redis.call('DEL', 'job:' .. id) == 0 then return drained end
		drained = drained + 1
	end`
)

// wantScript checks the reply of a script, in the form that fmt prints.
func (w *world) wantScript(r *redis.Client, want any, source string, keys []string, args ...any) {
	w.t.Helper()
	got, err := r.Eval(w.t.Context(), source, keys, args...).Result()
	if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Errorf("%.60q returns %v, %v, want %v", source, got, err, want)
	}
}

// cycleJobs adds jobs, reads them and removes them, each through another node.
func (w *world) cycleJobs(jobs int) {
	w.t.Helper()
	ids, queue := w.IDs(), []string{"queue"}
	w.wantScript(w.redisWithoutRetries(ids[0]), jobs, addJobs, queue, jobs)
	w.wantScript(w.redisWithoutRetries(ids[1]), jobs*(jobs+1)/2, sumJobs, queue)
	w.wantScript(w.redisWithoutRetries(ids[2]), jobs, drainJobs, queue)
	if left := w.Redis(ids[0]).DBSize(w.t.Context()).Val(); left != 0 {
		w.t.Errorf("%d keys are left", left)
	}
}

func TestAScriptThatStopsAtAnAbsentKeyFindsAllItsKeys(t *testing.T) {
	// With one copy, the node of the client must ask the primaries for most keys.
	for _, copies := range []int{1, 3} {
		config := kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6, ReplicationFactor: copies}}
		run(t, config, func(_ *testing.T, w *world) {
			w.cycleJobs(100)
			w.cycleJobs(1100) // these are large requests
		})
	}
}

// The script becomes large only as a group, after its first attempts have lacked keys.
func TestAScriptThatGrowsAsAGroupAsksItsClientFirst(t *testing.T) {
	run(t, partitions(6), func(t *testing.T, w *world) {
		const chain = `local key = 'link1' for i = 1, 5 do key = redis.call('GET', key) end
		return redis.call('SET', key, ('x'):rep(2^21))`
		for i := range 5 {
			w.Redis("node-1").Set(t.Context(), fmt.Sprint("link", i+1), fmt.Sprint("link", i+2), 0)
		}
		body, err := json.Marshal(map[string]any{"commands": [][]string{{"EVAL", chain, "0"}}})
		must(t, "encode", err)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+kvtest.HTTPAddr("node-1")+kvwire.PathCommands, bytes.NewReader(body))
		must(t, "request", err)
		req.Header.Set(kvwire.HeaderLarge, kvwire.LargeAsk)
		req.Close = true
		resp, err := w.HTTPClient().Do(req)
		must(t, "EVAL", err)
		must(t, "close", resp.Body.Close())
		if written := w.Redis("node-1").Exists(t.Context(), "link6").Val(); resp.StatusCode != http.StatusRequestEntityTooLarge || written != 0 {
			t.Errorf("%s, and %d keys were written", resp.Status, written)
		}
		_, err = w.kv.Commands(t.Context(), []string{"EVAL", chain, "0"})
		must(t, "EVAL with the Go client", err)
	})
}

func TestANodeThatLeadsNoPartitionFindsAllKeysOfAScriptWithinTheClientsRights(t *testing.T) {
	run(t, partitions(1), func(_ *testing.T, w *world) {
		w.cycleJobs(100)
		w.cycleJobs(1100)
	})
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartCluster(t, partitions(1), testworld.WithToken("a token of the cluster"))
		token := nodes[0].CreateUser(api.User{Name: "worker", Role: api.RoleReadWrite, Prefixes: []string{"link"}})
		const chain = `local key, n = 'link1', -1 while key do key, n = redis.call('GET', key), n + 1 end return n`
		login := func(node *testworld.World, token string) *redis.Client {
			transport := &http.Transport{DialContext: node.Dial}
			_, err := identity.Login{Token: token}.Prepare(transport)
			must(t, "login", err)
			return node.Cluster.RedisWith(redis.Options{Addr: node.RedisAddr, Password: token, Dialer: transport.DialTLSContext})
		}
		admin := login(nodes[0], nodes[0].CreateUser(api.User{Name: "writer", Role: api.RoleReadWrite}))
		<-time.After(time.Second) // the users reach all nodes
		for i := range 100 {
			must(t, "SET", admin.Set(t.Context(), fmt.Sprint("link", i+1), fmt.Sprint("link", i+2), 0).Err())
		}
		for _, node := range nodes {
			worker := login(node, token)
			must(t, "DEL", admin.Del(t.Context(), "link101").Err())
			if n, err := worker.Eval(t.Context(), chain, nil).Int(); n != 100 || err != nil {
				t.Errorf("a chain of the user's keys: %d, %v", n, err)
			}
			must(t, "SET", admin.Set(t.Context(), "link101", "secret", 0).Err())
			if err := worker.Eval(t.Context(), chain, nil).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
				t.Errorf("a chain that leads to another key: %v", err)
			}
		}
	})
}

func TestAScriptUsesAHundredThousandUndeclaredKeys(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(6), func(t *testing.T, w *world) {
		r := w.redisWithoutRetries(w.IDs()[0])
		w.wantScript(r, 0, `local n = 0 for i = 1, 100000 do n = n + redis.call('EXISTS', 'k' .. i) end return n`, nil)
		err := r.Eval(t.Context(), `for i = 1, 1e9 do redis.call('DEL', 'k' .. i) end`, nil).Err()
		if err == nil || !strings.HasPrefix(err.Error(), "LIMIT the script uses more than 131072 keys") {
			t.Errorf("a script with endless keys: %v", err)
		}
	})
}

// The pages of a guessed collection come from its primary, while other clients change it.
func TestAScriptFollowsLargeCollectionsThatChangeMeanwhile(t *testing.T) {
	const links = 30
	run(t, partitions(6), func(t *testing.T, w *world) {
		r := w.redisWithoutRetries(w.IDs()[0])
		w.wantScript(r, 1, `for i = 1, ARGV[1] do
			for field = 1, 20 do redis.call('HSET', 'link' .. i, field, ('x'):rep(500)) end
			redis.call('HSET', 'link' .. i, 'next', 'link' .. i + 1)
		end
		return 1`, nil, links)
		w.setAllRoundTrips(time.Millisecond)

		var writing sync.WaitGroup
		writer := w.Redis(w.IDs()[1])
		writing.Go(func() {
			for i := range 100 {
				if err := writer.HSet(t.Context(), "link10", "1", i).Err(); err != nil {
					t.Errorf("HSET: %v", err)
				}
			}
		})
		w.wantScript(r, links, `local key, n = 'link1', -1 while key do key, n = redis.call('HGET', key, 'next'), n + 1 end return n`, nil)
		writing.Wait()
	})
}

// BullMQ adds many jobs in this way. The sources alone have more bytes than a request may have.
func TestATransactionHasThousandsOfScriptsThatTakeIDsFromACounter(t *testing.T) {
	need.FullSpeed(t)
	const jobs = 4000
	add := `local id = redis.call('INCR', KEYS[1])
	redis.call('HSET', 'job:' .. id, 'data', ARGV[1])
	redis.call('LPUSH', KEYS[2], id)
	return id --` + strings.Repeat("-", 20_000)
	run(t, partitions(6), func(t *testing.T, w *world) {
		r := w.redisWithoutRetries(w.IDs()[0])
		digest := r.ScriptLoad(t.Context(), add).Val()
		added, err := r.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
			for i := range jobs {
				p.EvalSha(t.Context(), digest, []string{"counter", "queue"}, i+1)
			}
			return nil
		})
		must(t, "EXEC", err)
		for i, cmd := range added {
			if id, _ := cmd.(*redis.Cmd).Int(); id != i+1 {
				t.Fatalf("job %d has the ID %d", i+1, id)
			}
		}
		if got := r.HGet(t.Context(), fmt.Sprint("job:", jobs), "data").Val(); got != strconv.Itoa(jobs) {
			t.Errorf("the last job has %q", got)
		}
		w.wantScript(r, jobs, `return redis.call('LLEN', KEYS[1])`, []string{"queue"})
	})
}

// A slow disk keeps the keys of a large request locked for longer than the timeout of a small one.
func TestAScriptKeepsItsTimeBehindALargeRequest(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(4), func(t *testing.T, w *world) {
		r := w.redisWithoutRetries(w.IDs()[0])
		const jobs = 3000
		w.delayJobs(r, "delayed", jobs)
		for _, id := range w.IDs() {
			w.Disk(id).SetDelay(300 * time.Millisecond)
		}
		var moving sync.WaitGroup
		moving.Go(func() { w.wantScript(r, jobs, moveDue, []string{"delayed", "due"}, "+inf") })
		var longest time.Duration
		for seen := 0; seen < jobs && !t.Failed(); {
			start := time.Now()
			var err error
			seen, err = r.Eval(t.Context(), `return redis.call('LLEN', KEYS[1]) + redis.call('EXISTS', 'undeclared')`, []string{"due"}).Int()
			must(t, "EVAL", err)
			longest = max(longest, time.Since(start))
			<-time.After(100 * time.Millisecond)
		}
		if longest < 2500*time.Millisecond {
			t.Errorf("the keys were locked for only %v, so the test shows nothing", longest)
		}
		moving.Wait()
	})
}

func TestKEYSInAScriptShowsTheWritesOfItsRequest(t *testing.T) {
	// As in Dramatiq, a worker is forgotten when it has no jobs in any queue.
	const recoverJobs = `for _, worker in ipairs(redis.call('SMEMBERS', 'dead')) do
		for _, id in ipairs(redis.call('SMEMBERS', 'acks.' .. worker .. '.q')) do redis.call('RPUSH', 'q', id) end
		redis.call('DEL', 'acks.' .. worker .. '.q')
		if not next(redis.call('KEYS', 'acks.' .. worker .. '.*')) then redis.call('SREM', 'dead', worker) end
	end
	return {redis.call('LLEN', 'q'), redis.call('SMEMBERS', 'dead')}`
	const list = `return redis.call('KEYS', ARGV[1])`
	run(t, partitions(4), func(t *testing.T, w *world) {
		ctx := t.Context()
		r := w.RedisWith(redis.Options{Addr: kvtest.RedisAddr(w.IDs()[0]), DB: 1, MaxRetries: -1})
		must(t, "SET in another database", w.Redis(w.IDs()[0]).Set(ctx, "acks.1.other", "", 0).Err())
		for worker := range 100 {
			r.SAdd(ctx, "dead", worker)
			r.SAdd(ctx, fmt.Sprintf("acks.%d.q", worker), "job")
		}
		r.SAdd(ctx, "acks.7.other", "job")
		w.wantScript(r, "[100 [7]]", recoverJobs, nil)

		r.MSet(ctx, "k1", "", "k2", "", "k3", "")
		for i, pipelined := range []func(func(redis.Pipeliner) error) ([]redis.Cmder, error){
			func(f func(redis.Pipeliner) error) ([]redis.Cmder, error) { return r.TxPipelined(ctx, f) },
			func(f func(redis.Pipeliner) error) ([]redis.Cmder, error) { return r.Pipelined(ctx, f) },
		} {
			var listed *redis.Cmd
			_, err := pipelined(func(p redis.Pipeliner) error {
				for k := range 10 { // enough for a group
					p.Set(ctx, fmt.Sprint("other", k), "", 0)
				}
				p.Del(ctx, "k1")
				p.Set(ctx, "k4", "", 0)
				listed = p.Eval(ctx, `redis.call('RENAME', 'k2', 'k5') `+list, nil, "k?")
				p.MSet(ctx, "k1", "", "k2", "")
				p.Del(ctx, "k4", "k5")
				return nil
			})
			if got := fmt.Sprint(listed.Val()); got != "[k3 k4 k5]" || err != nil {
				t.Errorf("in way %d, the keys are %s: %v", i, got, err)
			}
		}

		const slow = `for i = 1, 100 do redis.call('EXISTS', ('a'):rep(4000) .. i) end
		return redis.call('KEYS', '*[' .. ('b'):rep(16000) .. ']')`
		if err := r.Eval(ctx, slow, nil).Err(); err == nil || !strings.Contains(err.Error(), "use a shorter pattern") {
			t.Errorf("a long pattern for many long keys: %v", err)
		}

		replies, err := w.kv.Commands(ctx, []string{"EVAL", list, "0", "*"})
		if err != nil || len(replies[0].Items) != 1 || replies[0].Items[0].Text != "acks.1.other" {
			t.Errorf("over HTTP, the keys are %v: %v", replies, err)
		}
	})
}

func TestAScriptDeletesMoreKeysByAPatternThanOneListingShares(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(4), func(_ *testing.T, w *world) {
		r := w.redisWithoutRetries(w.IDs()[0])
		w.wantScript(r, 0, `for i = 1, 2500 do redis.call('MSET', 'ka' .. i, '', 'kb' .. i, '') end return 0`, nil)
		w.wantScript(r, "[2500 2500]", `local a, b = redis.call('KEYS', 'ka*'), redis.call('KEYS', 'kb*')
		return {#a > 0 and redis.call('DEL', unpack(a)), #b}`, nil)
		w.wantScript(r, 2500, `return #redis.call('KEYS', '*')`, nil)
	})
}

func TestPUBLISHInAScriptCountsTheSubscribersOfAllNodes(t *testing.T) {
	const publish = `return {redis.call('PUBLISH', 'news', 1), redis.call('PUBLISH', 'other', 1), redis.call('SPUBLISH', 'news', 1)}`
	run(t, partitions(4), func(t *testing.T, w *world) {
		ctx, ids := t.Context(), w.IDs()
		r := w.redisWithoutRetries(ids[0])
		want := func(counts string) {
			t.Helper()
			for partition := range 4 {
				w.wantScript(r, counts, publish, []string{w.keyIn(partition)})
			}
		}
		want("[0 0 0]")

		subscriptions := []*redis.PubSub{
			w.Redis(ids[1]).Subscribe(ctx, "news"), w.Redis(ids[2]).PSubscribe(ctx, "n*"), w.Redis(ids[2]).SSubscribe(ctx, "news"),
		}
		for _, s := range subscriptions {
			_, err := s.Receive(ctx)
			must(t, "subscribe", err)
		}
		want("[2 0 1]")

		// The script has run twice, and must have published once.
		r.Publish(ctx, "news", "end")
		var got []string
		for !slices.Contains(got, "end") {
			m, err := subscriptions[0].ReceiveMessage(ctx)
			must(t, "receive", err)
			got = append(got, m.Payload)
		}
		if fmt.Sprint(got) != "[1 1 1 1 end]" {
			t.Errorf("the messages are %v", got)
		}

		for _, s := range subscriptions {
			must(t, "close", s.Close())
		}
		w.Eventually("the subscribers to be gone", func() bool { return fmt.Sprint(r.Eval(ctx, publish, nil).Val()) == "[0 0 0]" })
		w.wantScript(r, 2, `return redis.call('WAIT', 5, 0)`, nil)
	})
}

func TestAScriptNeverCommitsOnAnAssumedNumberOfSubscribers(t *testing.T) {
	// It publishes on one channel after the other, for as long as the replies are those in ARGV[1], in turn.
	const follow = `for i = 1, ARGV[2] do
		local at = (i - 1) % #ARGV[1] + 1
		if tostring(redis.call('PUBLISH', 'c' .. i, '')) ~= ARGV[1]:sub(at, at) then
			redis.call('SET', KEYS[1], i)
			return i
		end
	end
	return 0`
	run(t, partitions(4), func(t *testing.T, w *world) {
		ctx, ids := t.Context(), w.IDs()
		r := w.redisWithoutRetries(ids[0])
		if got, err := r.Eval(ctx, follow, []string{"stopped"}, "0", 1000).Int(); err != nil || got != 0 {
			t.Errorf("without subscribers, the script has stopped at channel %d: %v", got, err)
		}

		const channels = 100
		subscriber := w.Redis(ids[1]).Subscribe(ctx)
		for i := 2; i <= channels; i += 2 {
			must(t, "subscribe", subscriber.Subscribe(ctx, fmt.Sprint("c", i)))
			_, err := subscriber.Receive(ctx)
			must(t, "receive", err)
		}
		if got, err := r.Eval(ctx, follow, []string{"stopped"}, "01", 10).Int(); err != nil || got != 0 {
			t.Errorf("with a subscriber on every other channel, the script has stopped at channel %d: %v", got, err)
		}
		if err := r.Eval(ctx, follow, []string{"stopped"}, "01", channels).Err(); !redis.HasErrorPrefix(err, "LIMIT") {
			t.Errorf("a script that needs a run for each of %d channels has returned %v, want LIMIT", channels, err)
		}
		if r.Exists(ctx, "stopped").Val() != 0 {
			t.Error("a script has written on a wrong number")
		}
		must(t, "close", subscriber.Close())
	})
}
