package replica

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// SlowStorage makes the node assume that reads of its storage are slow.
func (n *Node) SlowStorage() { n.readLatency.average.Store(int64(slowestRead)) }

// ExecuteFaultily executes a command on the first partition. A get panics in its evaluation, and a
// set while it is appended.
func (n *Node) ExecuteFaultily(c api.Command) error {
	var request command.Request
	if err := request.Parse(message.FromBatch(api.Batch{Commands: []api.Command{c}}), nil); err != nil {
		return err
	}
	r := n.Replica(0)
	e := &env{Replica: r, ctx: context.Background(), pacer: pacer{task: task.New(), deadline: time.Now().Add(time.Minute)}}
	attempt := execute.Attempt{Env: e.interfaces(), Partition: r.requests, Plan: new(request.Plan())}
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

// AppendEffects appends an entry to the first partition, as the primary of an earlier release might.
func (n *Node) AppendEffects(effects ...effect.Effect) error {
	r := n.Replica(0)
	var outbox engine.Outbox
	defer n.engine.Flush(&outbox)
	r.Lock()
	defer r.Unlock()
	_, err := r.Append(&outbox, effect.Own(effect.Entry{Clock: n.clock.Now(), Effects: effects}))
	return err
}
