package route

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// ErrNoCoordinator is the failure of a group on a node that cannot coordinate it, for example because the node is
// the primary of no partition. Nothing was executed.
var ErrNoCoordinator = api.Errorf(api.CodeUnavailable, "this node cannot coordinate the requests")

// groupCall is the [call] and the [work] for requests of a pipeline that run as one transaction. Its
// coordinator is a partition that this node leads, so a group is never forwarded.
type groupCall struct {
	call
	requests *command.Group
	// responses belong to the first requests. The others were not executed.
	responses []command.Response
}

// placeGroup executes the first requests of a pipeline as a group, if that is possible and worth it.
// It appends their responses to dst. The other requests were not executed, and stay in the pipeline.
func (rt *Router) placeGroup(caller *Caller, p *Pipeline, dst []Placed) []Placed {
	g := new(groupCall)
	g.open(rt, caller, p.Timeout(caller))
	members, considered := rt.chooseMembers(caller, p)
	if len(members) == 0 {
		return dst
	}

	// The group's requests leave the pipeline before they run. After a panic they may have been executed,
	// so the caller must not find them there and start them again.
	waiting := p.Requests
	p.Requests = waiting[len(members):]
	g.err = g.prepare(command.NewGroup(members...))
	if g.err == nil {
		g.run()
	}
	p.Requests = waiting[len(g.responses):]

	caller.RespondedAt = time.Now()
	took := caller.RespondedAt.Sub(g.start)
	p.failure = g.err
	if g.err != nil {
		p.backoff.failed(considered, took, g.err)
	}
	for i, response := range g.responses {
		if response.Err == nil || !IsRetryAsLarge(response.Err) {
			g.count(members[i], took, response.Err)
			g.reportRejection(members[i], response.Err)
		}
		dst = append(dst, Ended(response))
	}
	return dst
}

// prepare chooses the coordinator partition and the limits for a group.
func (g *groupCall) prepare(requests *command.Group) error {
	rt := g.router
	m := rt.cluster.Map()
	if m == nil {
		return ErrNoCoordinator
	}
	coordinator := rt.localCoordinator(m, requests.Keys)
	if coordinator == nil {
		return ErrNoCoordinator
	}
	// If this node fails, the keys that the group has locked on other nodes stay locked until the coordinator
	// partition has a primary again, because only that knows the outcome. With just one replica, that lasts for
	// as long as this node is down. So such requests run one by one instead.
	hasOneReplica := len(m.Partitions[coordinator.ID()].InSync) < 2
	if hasOneReplica && requests.Writes && len(requests.Members) > 1 {
		return ErrNoCoordinator
	}

	g.requests = requests
	if err := g.setLimits(); err != nil {
		return err
	}
	g.work = g
	if requests.Writes && g.caller.NeedsPermit {
		g.work = &withPermit{work: g, call: &g.call, requests: requests.Members}
	}
	g.elsewhere = Forward // which fails, where Redirect might wait for a failover
	g.partition = int(coordinator.ID())
	g.retryUntil(g.start) // one attempt: after an error, the pipeline does better to go on one by one
	return nil
}

// setLimits gives the members the limits that they would have outside a group. A large group has only one.
func (g *groupCall) setLimits() error {
	if g.requests.Large {
		if err := g.requests.Members[0].LimitTo(g.router.LargeLimits()); err != nil {
			return err
		}
		return beginLarge(&g.call)
	}
	for _, member := range g.requests.Members {
		member.LimitResponseSize()
	}
	return nil
}

// run executes the group. If its error is final for the members, it becomes their response.
func (g *groupCall) run() {
	g.begin()
	mayHaveRun := errors.Is(g.err, api.ErrOutcomeUnknown)
	exceedsAllLimits := g.requests.Large && command.Outgrown(g.err)
	if mayHaveRun || exceedsAllLimits {
		g.responses = slices.Repeat([]command.Response{{Err: g.err}}, len(g.requests.Members))
		g.err = nil
	}
}

func (g *groupCall) tryLocalRead() bool { return false }

func (g *groupCall) execute() error {
	return g.acrossHandover(func() (err error) {
		t := transaction{call: &g.call, requests: g.requests}
		t.shares = len(g.requests.Members) > 1 && !g.requests.Extends
		g.responses, err = t.run()
		return err
	})
}

// forward fails: this node has lost the coordinator partition since it chose it.
func (g *groupCall) forward() error { return ErrNotPrimary(g.route.Primary) }

func (g *groupCall) recoverFrom(err error) bool {
	if txn.IsBehindLarge(err) {
		// Several requests go on one by one, so that only those with locked keys wait.
		return len(g.requests.Members) == 1 && outlastLarge(&g.call)
	}
	return g.retryIfNotExecuted(err)
}

// localCoordinator returns a replica of which this node is the serving primary, or nil if there is none. It
// prefers one that has some of the keys, because the coordinator's own keys usually need no locks.
func (rt *Router) localCoordinator(m *clusterkit.Map, keys [][]byte) *replica.Replica {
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
