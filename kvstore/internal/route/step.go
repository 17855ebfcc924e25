package route

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// stepCall is the [call] and the [work] for one step of a transaction, such as locking the keys of one
// partition. It comes from a [stepSender] on this node, or in an RPC from another node's.
type stepCall struct {
	call
	step *txn.Step
	// lazy lets the primary delay the fsync of the step, so that it joins a later group commit.
	lazy bool
	// scripts is set if the step runs the commands of its transaction.
	scripts coordinatorScripts
}

// setStep makes an open call execute a step.
func (s *stepCall) setStep(step *txn.Step) {
	s.work = s
	s.step = step
	s.partition = int(step.Partition)
	// Admission limits the memory of a large request, so its steps do not count towards the quota.
	if step.Large {
		s.memory = nil
	}
}

// tryLocalRead is always false. The coordinator decides which steps a follower serves: see [followerReads].
func (s *stepCall) tryLocalRead() bool { return false }

func (s *stepCall) execute() error { return s.executeOn(s.replica()) }

func (s *stepCall) executeOn(primary *replica.Replica) error {
	// Values expire by the cluster's clock, which is not the time of day. To convert a date such as that
	// of EXPIREAT, the coordinator needs the difference between the two on the key's primary. So the
	// response to the step carries it.
	if len(s.step.Plan.Keys) > 0 {
		s.step.DayOffset = new(s.router.replicas.Clock().DayOffset())
	}
	job := s.newJob(&s.step.Plan)
	job.Step = s.step
	job.Pipelined = s.lazy
	return s.startJob(primary, job)
}

func (s *stepCall) forward() error {
	step := s.step
	s.caller.order.awaitWrites(step.Plan.Writes)
	onlyReads := step.Kind == txn.Read || step.Kind.FetchesPages()
	options := rpcOptions{
		pool:       &s.router.conns,
		idempotent: true,
		quick:      len(step.Plan.Keys) <= replica.ManyKeys && !step.Kind.Waits() && step.Kind != txn.Prefetch,
		droppable:  onlyReads,
		pipelined:  s.lazy,
	}
	if step.Large {
		options.pool = &s.router.largeConns
		options.quick = false
	}
	return s.send(step.Message(), options)
}

func (s *stepCall) recoverFrom(err error) bool {
	// A local step runs on the coordinator's replica or not at all. After ErrBehindLarge, the client's node
	// retries the whole transaction.
	if s.step.Kind.Local() || txn.IsBehindLarge(err) {
		return false
	}
	return s.retryIfNotExecuted(err)
}

// complete waits for the result of the step.
func (s *stepCall) complete() {
	if s.step.Large {
		s.caller.Task.Leave() // to encode megabytes of values
		defer s.caller.Task.Return()
	}
	s.finish()
}

// respond returns the result of a step that has ended.
func (s *stepCall) respond() ([]message.Reply, error) {
	if s.err != nil {
		return s.replies, finalError(s.err)
	}
	return s.replies, nil
}

// stepCalls has zero calls for [Router.serveStep].
var stepCalls = sync.Pool{New: func() any { return new(stepCall) }}

// serveStep executes a step that another node has sent.
func (rt *Router) serveStep(caller *Caller, m message.Request) ([]message.Reply, error) {
	s, _ := stepCalls.Get().(*stepCall)
	s.open(rt, caller, caller.Timeout)
	if err := s.parse(m); err != nil {
		return nil, err
	}
	s.begin()
	s.complete()
	replies, err := s.respond()
	*s = stepCall{}
	stepCalls.Put(s)
	return replies, err
}

// parse decodes and validates a step that another node has sent, and prepares the call for it.
func (s *stepCall) parse(m message.Request) error {
	if m.Large {
		s.caller.Task.Leave() // to decode megabytes
		defer s.caller.Task.Return()
	}
	clusterMap := s.router.cluster.Map()
	if clusterMap == nil {
		return ErrNoMap(s.router.cluster)
	}
	step, err := txn.ParseStep(m)
	if err != nil {
		return err
	}
	if !step.Within(len(clusterMap.Partitions)) {
		return api.Errorf(api.CodeBadRequest, "commands: the step names a partition that does not exist")
	}
	s.setStep(step)
	if s.caller.Context.Err() != nil {
		return execute.ErrLate(s.partition)
	}
	if m.Large {
		if err := beginLarge(&s.call); err != nil {
			return err
		}
	}
	s.retryUntil(s.deadline)
	return nil
}
