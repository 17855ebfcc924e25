//go:build compat

package e2e

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// TestCompatWaitersAndSubscribers takes blocking commands, waiters for locks and subscribers through
// a rolling upgrade. Some wait while a node restarts, and others begin and end between two restarts.
func TestCompatWaitersAndSubscribers(t *testing.T) {
	t.Parallel()
	m := startMixed(t)
	// The Go client keeps its place when its node ends, so these last through all restarts.
	lastingLocks := m.queueForLocks("lasting")
	subscribersHaveLasted := false
	for i, step := range upgradeSteps {
		waiters := m.block(fmt.Sprint("lasting", i), nodesExcept(step.node))
		subscribers := m.keepSubscribers(nodesExcept(step.node))
		m.restart(step.node, step.signal, step.upgraded)
		if err := subscribers.exchange(publishAlone); err != nil {
			t.Log("the subscribers have not lasted:", err)
		} else {
			subscribersHaveLasted = true
		}
		waiters.serve()

		m.block(fmt.Sprint("brief", i), allNodes).serve()
		m.expectEmptyPops()
		for _, q := range m.queueForLocks(fmt.Sprint("brief", i)) {
			q.expectOrder()
		}
	}
	for _, q := range lastingLocks {
		q.awaitWaiters(len(q.tokens))
		q.expectOrder()
	}
	if !subscribersHaveLasted {
		t.Error("every restart has closed the subscribers of other nodes")
	}
}

// queueForLocks takes a lock in each partition, and lets a client of each node wait for it.
func (m *mixedCluster) queueForLocks(prefix string) (queues []*lockQueue) {
	m.t.Helper()
	for partition := range mixedPartitions {
		key := keyInPartition(partition, kvwire.LockKey(prefix))
		q := newLockQueue(m.t, m.ctx, m.Cluster, strings.TrimPrefix(key, kvwire.LockKey("")))
		for _, node := range allNodes {
			q.addClient(node)
		}
		queues = append(queues, q)
	}
	return queues
}

// blockingCommands have a command that waits for KEY, and one that adds the element NUMBER to it.
// SECOND and THIRD are keys of the other partitions.
var blockingCommands = []struct {
	wait, add string
	// reads is set if all waiters get the first element. Otherwise each takes one of its own.
	reads bool
}{
	{wait: "BRPOP KEY 0", add: "LPUSH KEY element-NUMBER"},
	{wait: "BLPOP SECOND THIRD KEY 0", add: "RPUSH KEY element-NUMBER"},
	{wait: "BLMOVE KEY SECOND LEFT RIGHT 0", add: "RPUSH KEY element-NUMBER"},
	{wait: "BZPOPMIN KEY 0", add: "ZADD KEY NUMBER element-NUMBER"},
	{wait: "XREAD COUNT 1 BLOCK 0 STREAMS KEY 0", add: "XADD KEY * field element-NUMBER", reads: true},
}

// blocked are commands that wait.
type blocked struct {
	m       *mixedCluster
	clients []*redis.Client
	keys    []awaitedKey
}

// awaitedKey is a key for which one command waits on each node.
type awaitedKey struct {
	name, wait, add string
	reads           bool
	answers         chan *redis.Cmd
}

// block starts each blocking command for each partition on each of the nodes. It returns when all wait.
func (m *mixedCluster) block(prefix string, nodes []int) *blocked {
	m.t.Helper()
	b := &blocked{m: m}
	for i, command := range blockingCommands {
		for partition := range mixedPartitions {
			stem := fmt.Sprint(prefix, "/", i, "/", partition)
			name := keyInPartition(partition, stem)
			keys := strings.NewReplacer("KEY", name, "SECOND", keyInPartition(partition+1, stem), "THIRD", keyInPartition(partition+2, stem))
			answers := make(chan *redis.Cmd, len(nodes))
			b.keys = append(b.keys, awaitedKey{name, keys.Replace(command.wait), keys.Replace(command.add), command.reads, answers})
		}
	}
	for _, node := range nodes {
		cl := m.redisOn(node)
		b.clients = append(b.clients, cl)
		for _, key := range b.keys {
			var args []any
			for word := range strings.FieldsSeq(key.wait) {
				args = append(args, word)
			}
			go func() { key.answers <- cl.Do(m.ctx, args...) }()
		}
		await.True(m.t, "the waiters of "+m.Nodes()[node].ID, func() bool {
			return strings.Contains(cl.Info(m.ctx, "clients").Val(), fmt.Sprintf("blocked_clients:%d\r", len(b.keys)))
		})
	}
	return b
}

var elementName = regexp.MustCompile(`element-\d+`)

// serve adds one element for each waiter, and checks that none is lost or handed out twice.
func (b *blocked) serve() {
	t, ctx := b.m.t, b.m.ctx
	t.Helper()
	cl := harness.ClientOf(t, b.m.Cluster, 0)
	for _, key := range b.keys {
		var want, got []string
		for i := range b.clients {
			_, err := cl.Command(ctx, strings.Fields(strings.ReplaceAll(key.add, "NUMBER", fmt.Sprint(i)))...)
			must(t, key.add, err)
			if key.reads {
				want = append(want, "element-0")
			} else {
				want = append(want, fmt.Sprint("element-", i))
			}
		}
		for range b.clients {
			await.True(t, "an answer to "+key.wait, func() bool { return len(key.answers) > 0 })
			answer, err := (<-key.answers).Result()
			must(t, key.wait, err)
			got = append(got, elementName.FindString(fmt.Sprint(answer)))
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("%s: the waiters got %q, want %q", key.wait, got, want)
		}
		left, err := cl.Command(ctx, "EXISTS", key.name)
		must(t, "exists", err)
		if !key.reads && left.Text != "0" {
			t.Fatalf("%s: an element was handed out, and is still there", key.wait)
		}
	}
	for _, waiter := range b.clients {
		must(t, "close", waiter.Close())
	}
}

// expectEmptyPops checks that a pop of an empty list ends with its timeout, from each node to each primary.
func (m *mixedCluster) expectEmptyPops() {
	m.t.Helper()
	for _, node := range allNodes {
		cl := m.redisOn(node)
		for partition := range mixedPartitions {
			// On a busy machine, the primary may answer too late for so short a timeout.
			await.NoError(m.t, "an empty pop on "+m.Nodes()[node].ID, func() error {
				answer, err := cl.Do(m.ctx, "BRPOP", keyInPartition(partition, "empty"), "0.02").Result()
				if !errors.Is(err, redis.Nil) {
					return fmt.Errorf("the answer is %v, and the error %w", answer, err)
				}
				return nil
			})
		}
		must(m.t, "close", cl.Close())
	}
}
