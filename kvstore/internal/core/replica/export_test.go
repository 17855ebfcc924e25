package replica

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/primary"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Stored returns the number of items that the node's storage has for a
// partition.
func (n *Node) Stored(partition uint32) uint64 {
	c, _ := n.storage.Checkpoint(partition)
	return c.Sum.Count
}

// SlowStorage makes the node assume that reads of its storage are slow.
func (n *Node) SlowStorage() { n.readLatency.average.Store(int64(slowestRead)) }

// Scrubbed reports whether the storage has verified all its data once.
func (n *Node) Scrubbed() bool {
	_, passes := n.storage.Scrubbed()
	return passes > 0
}

// Records returns the number of committed values in a key space.
func (n *Node) Records(part uint32, space byte) (count int) {
	_ = n.Replica(int(part)).Each(space, func(_, value []byte, _ partition.Position) error {
		count += min(1, len(value))
		return nil
	})
	return count
}

// Latch keeps all requests for a key waiting on this node, behind a script that waits.
func (n *Node) Latch(part uint32, key string) (release func()) {
	var plan command.Plan
	eval := message.Args{[]byte("eval_ro"), nil, []byte("1"), []byte(key)}
	if err := plan.Parse(message.Request{Commands: []message.Args{eval}}, nil); err != nil {
		panic(err)
	}
	script := waitingScript{running: make(chan struct{}), end: make(chan struct{})}
	plan.Scripts = script
	var holding sync.WaitGroup
	holding.Go(func() {
		t := task.New()
		defer t.Close()
		job := Job{Context: context.Background(), Deadline: time.Now().Add(time.Minute), Task: t, Plan: &plan}
		if err := new(Attempt).Start(n.Replica(int(part)), job); err != nil {
			panic(err)
		}
	})
	<-script.running
	return sync.OnceFunc(func() {
		close(script.end)
		holding.Wait()
	})
}

type waitingScript struct{ running, end chan struct{} }

func (s waitingScript) Run(*command.Script) (message.Reply, error) {
	close(s.running)
	<-s.end
	return message.OK, nil
}

func (waitingScript) Admit(api.Op, []byte) error { return nil }

// ExecuteFaultily executes a command on the first partition. A get panics in its evaluation, and a
// set while it is appended.
func (n *Node) ExecuteFaultily(c api.Command) error {
	var plan command.Plan
	if err := plan.Parse(message.FromBatch(api.Batch{Commands: []api.Command{c}}), nil); err != nil {
		return err
	}
	r := n.Replica(0)
	e := &env{Replica: r, ctx: context.Background(), deadline: time.Now().Add(time.Minute), task: task.New()}
	attempt := primary.Attempt{Env: e.interfaces(), Partition: r.requests, Plan: &plan}
	attempt.Log = faultyLog{e}
	if c.Op == api.OpGet {
		attempt.Keys = faultyKeys{e}
	}
	return attempt.Begin()
}

type faultyLog struct{ *env }

func (faultyLog) Append([]byte) (partition.Position, error) { panic("bug") }

type faultyKeys struct{ *env }

func (faultyKeys) Item([]byte, command.Want) (command.Item, error) { panic("bug") }
