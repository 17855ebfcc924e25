package replica_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// redis is a client of one node that sends the commands of Redis.
type redis struct {
	route.Caller
	p *process
}

func (p *process) redis() *redis {
	r := &redis{route.Caller{Context: within(p.t), Task: task.New()}, p}
	p.t.Cleanup(r.Task.Close)
	return r
}

func requestOf(commands ...string) (r message.Request) {
	for _, c := range commands {
		var args message.Args
		for word := range strings.FieldsSeq(c) {
			args = append(args, []byte(word))
		}
		r.Commands = append(r.Commands, args)
	}
	return r
}

// show returns the replies as words, or the code of the error.
func show(replies []message.Reply, err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return string(e.Code)
	}
	var words []string
	for _, r := range replies {
		words = append(words, map[message.Kind]string{
			message.Nil: "nil", message.Integer: fmt.Sprint(r.Int), message.Bulk: string(r.Bytes), message.Status: string(r.Bytes), message.Array: show(r.Items, nil),
		}[r.Kind])
	}
	return strings.Join(words, " ")
}

func (r *redis) do(commands ...string) string {
	return show(r.p.router.Do(&r.Caller, requestOf(commands...)))
}

func (r *redis) want(answer string, commands ...string) {
	r.p.t.Helper()
	if got := r.do(commands...); got != answer {
		r.p.t.Errorf("%q on %s: got %s, want %s", commands, r.p.id, got, answer)
	}
}

func (r *redis) place(c string) route.Placed { return r.p.router.Place(&r.Caller, requestOf(c)) }

// keyOn returns a key whose primary is the node.
func keyOn(p *process, primary string) string {
	for i := 0; ; i++ {
		key := fmt.Sprint("key", i)
		if part, _ := p.cluster.PartitionIndex([]byte(key)); p.cluster.Map().Partitions[part].Primary == primary {
			p.set(key, "0")
			return key
		}
	}
}

func TestPipelineKeepsTheOrder(t *testing.T) {
	nodes := startAll(t, newControl(3, "a", "b", "c"), "a", "b", "c")
	r := nodes["a"].redis()
	keys := []string{keyOn(r.p, "a"), keyOn(r.p, "b"), keyOn(r.p, "c")}
	const rounds = 30
	done := make(chan struct{})
	var readers sync.WaitGroup
	for _, p := range nodes {
		reader := p.redis()
		readers.Go(func() { // the keys are written in order, so they are read in reverse
			for {
				last, second, first := len(reader.do("GET "+keys[2])), len(reader.do("GET "+keys[1])), len(reader.do("GET "+keys[0]))
				if first < second || second < last {
					t.Errorf("%s reads the writes %d, %d and %d", p.id, first, second, last)
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	var placed []route.Placed
	for range rounds {
		for _, key := range keys {
			placed = append(placed, r.place("APPEND "+key+" x"), r.place("STRLEN "+key))
		}
	}
	r.p.router.EndPipeline(&r.Caller)
	for i, p := range placed {
		if got, want := show(p.Wait()), fmt.Sprint(2+i/6); got != want {
			t.Errorf("command %d: got %s, want %s", i, got, want)
		}
	}
	close(done)
	readers.Wait()
}

// stall makes the writes of all partitions wait until another primary is elected.
func stall(nodes map[string]*process) { nodes["c"].deafen() }

// A client that has seen a later command of a pipeline must not miss an earlier one.
func TestReadsWaitForPlacedWritesOnly(t *testing.T) {
	for _, entry := range []string{"a", "b"} {
		c := newControl(1, "a", "b", "c")
		c.keeps.Store(true)
		nodes := startAll(t, c, "a", "b", "c")
		nodes["b"].set("k", "old")
		stall(nodes)
		writer, reader := nodes[entry].redis(), nodes["a"].redis()
		reader.Timeout = 50 * time.Millisecond
		reader.want("outcome_unknown", "SET k alone")
		reader.want("old", "GET k")

		set, get := writer.place("SET k placed"), writer.place("GET k")
		if set.Done() || get.Done() || get.Size() < len("placed") {
			t.Errorf("through %s: done %v and %v, with %d bytes", entry, set.Done(), get.Done(), get.Size())
		}
		reader.want("unavailable", "GET k")
		reader.want("nil", "GET other")

		// When the role ends, nothing is repeated: it would overtake later commands.
		c.elect(t, "b")
		if got := show(set.Wait()) + " " + show(get.Wait()); got != "outcome_unknown unavailable" {
			t.Errorf("through %s: %s", entry, got)
		}
	}
}

// If the client's node crashed, it would lose a write that the other replicas lack, without an error.
func TestWriteLeavesTheNodeAfterEarlierOnesThere(t *testing.T) {
	c := newControl(3, "a", "b", "c")
	c.keeps.Store(true)
	nodes := startAll(t, c, "a", "b", "c")
	r := nodes["a"].redis()
	here, there := keyOn(r.p, "a"), keyOn(r.p, "b")
	// Without EndPipeline, the primaries write their logs a little later.
	data, ready := r.place("SET "+here+" data"), r.place("SET "+there+" ready")
	if got := show(data.Wait()) + show(ready.Wait()); got != "OKOK" {
		t.Error(got)
	}

	stall(nodes)
	r.Timeout = 200 * time.Millisecond
	data = r.place("SET " + here + " again")
	if r.place("GET " + there).Wait(); data.Done() { //nolint:errcheck // only the order counts
		t.Error("a read has waited for the earlier write")
	}
	if r.place("SET " + there + " again"); !data.Done() {
		t.Error("the second write was sent while a replica lacked the first")
	}
}

func TestCallersThatAreRedirected(t *testing.T) {
	c := newControl(1, "a", "b", "c")
	nodes := startAll(t, c, "a", "b", "c")
	nodes["a"].set("k", "v")
	r := nodes["b"].redis()
	r.want("v", "GET k")
	r.Elsewhere = route.Redirect
	r.want("not_primary", "GET k")

	// The client is not sent to a node that is down.
	nodes["a"].kill()
	c.update(func(m *clusterkit.Map) { m.Node("a").Alive = false })
	r.Timeout = 20 * time.Millisecond
	r.want("unavailable", "GET k")
	r.Timeout = 0
	var elected sync.WaitGroup
	elected.Go(func() { c.elect(t, "b") })
	r.want("v", "GET k")
	elected.Wait()
}

func TestPipelineWithoutALease(t *testing.T) {
	nodes := startAll(t, newControl(1, "a", "b", "c"), "a", "b", "c")
	nodes["a"].set("k", "v")
	nodes["a"].cluster.expired.Store(true)
	for _, p := range nodes {
		get := p.redis().place("GET k")
		if done, got := get.Done(), show(get.Wait()); !done || got != "v" {
			t.Errorf("through %s: done %v, %s", p.id, done, got)
		}
	}
}

func TestWatchSeesAKeyThatCameAndWent(t *testing.T) {
	c := newControl(1, "a", "b", "c")
	nodes := startAll(t, c, "a", "b", "c")
	nodes["b"].set("other", "v")
	r := nodes["b"].redis()
	for _, tc := range []struct {
		between func()
		want    string
	}{
		{func() { r.do("SET other w", "DEL k", "DEL other") }, "OK"},
		{func() { r.do("SET k v"); r.do("DEL k") }, "condition_failed"},
		{func() { r.do("SET k v", "DEL k") }, "condition_failed"},
		{func() { c.elect(t, "c"); r.do("SET k v", "DEL k"); c.elect(t, "a") }, "condition_failed"},
	} {
		stamp := r.do(command.Stamp + " k")
		tc.between()
		r.want(tc.want, command.Unchanged+" k "+stamp)
	}
}

// During an upgrade, a new node runs the commands for a primary that only knows batches.
func TestCommandsOnAnOldPrimary(t *testing.T) {
	c := newControl(1, "a", "b")
	a, b := newProcess(t, c, "a"), newProcess(t, c, "b")
	a.released = true
	a.start()
	b.start()
	b.set("k", "1")
	r := b.redis()
	for _, step := range [][2]string{
		{"INCRBY k 4", "5"}, {"DECR k", "4"}, {"APPEND k 2", "2"}, {"INCRBYFLOAT k 0.5", "42.5"}, {"INCR k", "bad_request"},
		{"EXPIRE k 100", "1"}, {"SET k v XX KEEPTTL GET", "42.5"}, {"RENAME k l", "OK"}, {"TTL l", "100"}, {"MGET k l", "nil v"},
		{"SETNX l w", "0"}, {"COPY l k", "1"}, {"DEL k l m", "2"},
	} {
		r.want(step[1], step[0])
	}
	var clients sync.WaitGroup
	for range 4 {
		r := b.redis()
		clients.Go(func() {
			for range 5 {
				r.do("INCRBYFLOAT n 1", "EXPIRE n 100")
			}
		})
	}
	clients.Wait()
	r.want("20", "GET n")
}

func TestHeadOfAStoredValue(t *testing.T) {
	c := newControl(1, "a")
	a := newProcess(t, c, "a")
	a.start()
	a.set("k", strings.Repeat("v", 1000))
	a.waitApplied()
	a.node.Replicas.SlowStorage()
	a.redis().want("1000 1 1001", "STRLEN k", "EXISTS k", "APPEND k w")
}
