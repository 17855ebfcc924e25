package replica

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Reader is a [execute.Reader] on the real replicas of this node, for one request.
type Reader struct {
	reader execute.Reader
	env    readerEnv
}

// Partitioner returns the partition of a client's key.
type Partitioner interface {
	Partition(key []byte) (int, error)
}

// readers has unused readers, whose buffers are large compared with a small request.
var readers = sync.Pool{New: func() any { return new(Reader) }}

// NewReader returns a reader for a request that runs on a task, and gives up at the deadline. The
// caller closes it.
func (n *Node) NewReader(keys Partitioner, t *task.Task, deadline time.Time) *Reader {
	r, _ := readers.Get().(*Reader)
	r.env = readerEnv{node: n, keys: keys, pacer: pacer{task: t, deadline: deadline}}
	r.reader.Env = &r.env
	return r
}

// Read evaluates a plan on this node's replicas, if all its keys are clean there: see [execute.Reader.Read].
func (r *Reader) Read(plan *command.Plan, dst []message.Reply) (command.Outcome, error) {
	n := r.env.node
	outcome, err := r.reader.Read(plan, dst)
	if err == nil {
		n.listeners.announceRequest(plan)
	}
	return outcome, err
}

// Close lets another request use the reader. The replies stay valid.
func (r *Reader) Close() {
	r.reader.Reset()
	r.env = readerEnv{}
	readers.Put(r)
}

// DirtyKeys implements [execute.ReadReplica].
func (r *Replica) DirtyKeys() *execute.DirtyKeys { return r.dirty }

// Current implements [execute.ReadReplica].
func (r *Replica) Current() bool {
	return r.Replica.Current() && r.node.storage.Damaged(r.ID()) == nil
}

// readerEnv implements [execute.ReadEnv].
type readerEnv struct {
	pacer
	node *Node
	keys Partitioner
}

func (e *readerEnv) Replica(name []byte) execute.ReadReplica {
	partition, err := e.keys.Partition(name)
	if err != nil {
		return nil
	}
	r := e.node.Replica(partition)
	if r == nil || !r.MayBeCurrent() {
		return nil
	}
	return r
}

func (e *readerEnv) Item(replica execute.ReadReplica, key []byte, want command.Want) (command.Item, error) {
	if !e.countRead() {
		return command.Item{}, execute.ErrAskPrimary
	}
	r, _ := replica.(*Replica) // it comes from [readerEnv.Replica]
	r.overlay.noteRead()
	return r.Item(e.task, key, want)
}

func (e *readerEnv) Each(replica execute.ReadReplica, space byte, f func(key, value []byte, version partition.Position) error) error {
	r, _ := replica.(*Replica)
	return r.Each(space, f)
}

func (e *readerEnv) Time() command.Time {
	clock := e.node.clock
	return command.Time{Clock: clock.Now(), DayOffset: clock.DayOffset(), Seed: rand.Uint64()} //nolint:gosec // SRANDMEMBER needs no secret
}

func (e *readerEnv) ClockTolerance() uint64 { return execute.ClockTolerance }
