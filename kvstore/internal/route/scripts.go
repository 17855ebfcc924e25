package route

import (
	"math"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// ScriptRunner runs a script until the deadline, and returns its reply. It is called during the evaluation,
// under the latches of the request. The core has no interpreter of its own.
type ScriptRunner func(t *task.Task, deadline time.Time, script *command.Script) (message.Reply, error)

// HandleScripts sets the runner of scripts. Without one, they are rejected.
func (rt *Router) HandleScripts(run ScriptRunner) { rt.scriptRunner.Store(&run) }

// attachScripts lets the scripts of a request run. If the request says which key prefixes its client may
// use, they may also lock keys that they have not declared.
func (r *request) attachScripts() {
	r.plan.Host.Scripts = scriptHost{&r.call}
	r.parsed.Extends = r.parsed.Prefixes != nil
}

// scriptHost implements [command.Scripts] for a call. It passes each script to the [ScriptRunner], with the
// call's task and deadline.
type scriptHost struct{ *call }

// largeScriptTime limits the scripts of one evaluation together. It leaves a large request the other half
// of its time to wait for admission, and to write.
const largeScriptTime = txn.LargeTimeout / 2

func (h scriptHost) Run(script *command.Script) (message.Reply, error) {
	run := h.router.scriptRunner.Load()
	if run == nil {
		return message.Reply{}, api.Errorf(api.CodeBadRequest, "this node runs no scripts")
	}
	if !script.Alone {
		h.caller.Task.Yield() // a MULTI with many short scripts must not delay other clients
	}
	deadline := h.deadline
	if latest := h.start.Add(largeScriptTime); latest.Before(deadline) {
		deadline = latest
	}
	return (*run)(h.caller.Task, deadline, script)
}

// Admit implements [command.Scripts]. A script asks for disk space at each write, and not once before it
// runs. So on a full disk, scripts can still read and delete.
func (h scriptHost) Admit(op api.Op, key []byte) error {
	need := engine.ForData
	switch op {
	case api.OpExpire:
		need = engine.ForRewrites
	case api.OpDelete:
		// A command that only removes data may still store a value, as LPOP stores the rest of its list.
		need = engine.ForDeletions
	}
	partition, err := h.router.Partition(key)
	if err != nil {
		return err
	}
	if err := h.router.engine.CheckRoom(uint32(partition), need); err != nil {
		return unavailable(err)
	}
	return nil
}

// Replicas implements [command.Scripts].
func (h scriptHost) Replicas() int {
	fewest := math.MaxInt
	partitions := h.router.cluster.Map().Partitions
	for i := range partitions {
		fewest = min(fewest, len(partitions[i].InSync))
	}
	return max(0, fewest-1)
}

// SameDisks implements [command.Scripts].
func (h scriptHost) SameDisks(keys [][]byte) bool { return h.router.sameDisks(keys) }

// groupScriptTime is how long a [command.Group] of requests may have run before it begins no further
// script. It then fails, and its requests run in smaller groups, so that fast ones need not wait for
// slow ones.
const groupScriptTime = 100 * time.Millisecond

// Overdue implements [command.Scripts].
func (h scriptHost) Overdue() bool { return time.Since(h.start) > groupScriptTime }

// coordinatorScripts is the [scriptHost] for the step that runs the commands of a transaction.
type coordinatorScripts struct {
	scriptHost
	sender *stepSender
}

// Overdue begins the time again after each prefetch of pages.
func (s *coordinatorScripts) Overdue() bool {
	return s.scriptHost.Overdue() && time.Since(s.sender.prefetchedAt) > groupScriptTime
}

// ReadCopy implements [txn.Copies], from which scripts guess the state of their undeclared keys.
func (s *stepSender) ReadCopy(partition uint32, stored []byte, withValue bool) (command.Item, bool) {
	rt := s.router
	local := rt.replicas.Replica(int(partition))
	p := &rt.cluster.Map().Partitions[partition]
	member, _ := p.MemberOf(rt.id)
	if local == nil || !p.IsInSync(member) {
		return command.Item{}, false
	}
	item, err := local.Item(s.caller.Task, stored, command.Want{Value: withValue, Latest: true})
	return item, err == nil
}
