package route

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Each request of a pipeline that goes to another node takes a round trip. Together they take two or
// three, as one transaction whose home is on this node. That is atomic, and so it is in order.

// fewForwarded is the number of requests for other nodes that are as fast one by one, and need no locks then.
const fewForwarded = 3

// Answer is the result of one request.
type Answer = command.Answer

// ErrChanged is the error of [Router.DoTogether] if a key was written while it was read.
var ErrChanged = txn.ErrChanged

var errNoHome = errors.New("this node cannot coordinate the requests")

// GainsTogether reports whether [Router.DoTogether] is faster for a pipeline than [Router.Place].
func (rt *Router) GainsTogether(requests []message.Request) bool {
	m := rt.cluster.Map()
	if len(requests) <= fewForwarded || m == nil || m.Protocol < protocol.Groups {
		return false
	}
	forwarded := 0
	for _, request := range requests {
		if rt.leavesNode(m, request) {
			forwarded++
		}
		if forwarded > fewForwarded {
			return true
		}
	}
	return false
}

// leavesNode reports whether a request has a key whose primary is another node.
func (rt *Router) leavesNode(m *clusterkit.Map, request message.Request) bool {
	for _, args := range request.Commands {
		spec := command.Lookup(args[0])
		if spec == nil || !spec.Takes(len(args)) {
			return false
		}
		for key := range spec.KeysOf(args) {
			if m.Partitions[rt.partitionOf(key)].Primary != rt.id {
				return true
			}
		}
	}
	return false
}

// DoTogether executes the first requests of a pipeline as one transaction, and returns the answer to
// each of them. Scripts get the keys that they have not declared. The requests must have no IDs.
//
// The requests without an answer were not executed. The error is nil if they have only not fit into
// the transaction. Otherwise it may concern just one of them, so the caller executes them one by one.
func (rt *Router) DoTogether(caller *Caller, requests []message.Request) ([]Answer, error) {
	start := time.Now()
	m := rt.cluster.Map()
	if m == nil || m.Protocol < protocol.Groups {
		return nil, errNoHome
	}
	plans := planAll(caller, requests)
	group := command.NewGroup(plans...)
	home := rt.homeFor(m, group.Keys)
	if home == nil {
		return nil, errNoHome
	}
	// Without a copy that takes over, the loss of this node would leave keys of other nodes locked.
	if len(plans) > 1 && group.Writes && len(m.Partitions[home.ID()].InSync) < 2 {
		return nil, errNoHome
	}

	answers, err := rt.doGroup(caller, home, group, caller.deadline(start))
	caller.Answered = time.Now()
	took := caller.Answered.Sub(start)
	for i, answer := range answers {
		rt.observe(plans[i].Label, int(home.ID()), caller.Forwarded, took, answer.Err)
	}
	return answers, err
}

func (rt *Router) doGroup(caller *Caller, home *replica.Replica, group *command.Group, deadline time.Time) ([]Answer, error) {
	if !group.Writes {
		answers, err := rt.read(caller, home, group, deadline)
		needsLocks := errors.As(err, new(*command.Incomplete))
		if !needsLocks {
			return answers, err
		}
	}

	rt.awaitLocalWrites(caller)
	member := &txn.Submission{Home: home.ID()}
	var permit *message.Permit
	if caller.NeedsPermit {
		permit = rt.newPermit(rt.id)
	}
	for _, plan := range group.Members {
		plan.Permit = permit
		member.Requests = append(member.Requests, plan.Clone())
	}
	answers, err := rt.transact(caller, member, false, deadline)
	if errors.Is(err, api.ErrOutcomeUnknown) {
		return slices.Repeat([]Answer{{Err: err}}, len(member.Requests)), nil
	}
	return answers, err
}

// planAll checks as many requests as fit into a group, and at least one.
func planAll(caller *Caller, requests []message.Request) []*command.Request {
	memory := make([]command.Request, len(requests))
	firstKeys := make([][]byte, len(requests)) // most requests have one key
	plans := make([]*command.Request, 0, len(requests))
	keys, bytes := 0, 0
	for i, request := range requests {
		request.Database = cmp.Or(request.Database, caller.Database)
		plan := &memory[i]
		plan.Keys = firstKeys[i : i : i+1]
		if err := plan.Parse(request, caller.Rights); err != nil {
			plan = command.Refused(plan.Label, err)
		}
		plan.Extends = plan.HasScripts

		keys += len(plan.Keys)
		bytes += message.RequestBytes(plan.Request)
		if i > 0 && (keys > txn.MaxGroupKeys || bytes > txn.MaxGroupBytes) {
			break
		}
		plans = append(plans, plan)
	}
	return plans
}

// homeFor returns a replica that serves on this node, or nil. It prefers one that has some of the keys.
func (rt *Router) homeFor(m *clusterkit.Map, keys [][]byte) *replica.Replica {
	for _, key := range keys {
		partition := rt.partitionOf(key)
		if m.Partitions[partition].Primary != rt.id {
			continue
		}
		if r := rt.engine.Replica(partition); r != nil && r.Serving() != 0 {
			return replica.Of(r)
		}
	}
	for r := range rt.replicas.All() {
		if r.Serving() != 0 {
			return r
		}
	}
	return nil
}
