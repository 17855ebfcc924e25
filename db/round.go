package db

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// roundTimeout ends a round in which no replica responds.
	roundTimeout = 30 * time.Second
	// resendInterval is the pause before a request is sent again to a replica that has failed.
	resendInterval = 50 * time.Millisecond
)

// errRejected ends a round that no storage can execute. It evicts no replica, because the request
// itself may be at fault.
var errRejected = errors.New("the storage has failed on every in-sync replica")

// round is one request to all replicas of a partition, including the one on this node. It succeeds
// when each has responded, or a map of the same epoch no longer has it and it serves no more reads.
type round struct {
	*term
	req follower.Request
	// onLocalResult is called after each attempt on this node.
	onLocalResult func()

	// before is the partition at the beginning of the round.
	before  *topology.Partition
	began   time.Time
	targets []topology.Member
	// latest is the partition in the last map of the term's epoch that the round has seen.
	latest *topology.Partition
	// processes has the process of each target's node at that time.
	processes map[string]string
	// responses has the replicas that have succeeded, and errs the last error of the others.
	responses map[topology.Member]follower.Response
	errs      map[topology.Member]error
	// acks has the in-sync replicas that have succeeded, the fastest first.
	acks []ack
	// waited is the time since the first in-sync replica has succeeded. It is counted in ticks, so
	// a pause of this process does not count against the other replicas.
	waited time.Duration
}

type result struct {
	member   topology.Member
	response follower.Response
	err      error
}

// broadcast runs a round, and returns the responses. They include that of this node.
func (t *term) broadcast(req follower.Request) (map[topology.Member]follower.Response, error) {
	r := t.newRound(req)
	if err := r.run(); err != nil {
		return nil, err
	}
	if !r.succeeded(t.self()) {
		return nil, errNotPrimary
	}
	return r.responses, nil
}

func (t *term) newRound(req follower.Request) *round {
	m, p := t.current()
	t.settled = false
	req.Partition = p.Index
	req.Sequence = t.nextVersion()
	req.ReadVersion = t.readVersion(m, p)
	r := &round{
		term:          t,
		req:           req,
		onLocalResult: func() {},
		processes:     map[string]string{},
		before:        p,
		latest:        p,
		began:         time.Now(),
		responses:     map[topology.Member]follower.Response{},
		errs:          map[topology.Member]error{},
	}
	for _, member := range p.Members {
		if p.IsInSync(member) || m.Present(member) && !t.leavesOut(m, member) {
			r.targets = append(r.targets, member)
			r.processes[member.Node] = m.Node(member.Node).Process
		}
	}
	return r
}

// run does not depend on the context of any caller, nor on that of the term.
func (r *round) run() error {
	ctx, cancel := context.WithTimeout(r.host.Context, roundTimeout)
	defer cancel()
	results := make(chan result)
	for _, member := range r.targets {
		r.host.Calls.Go(func() { r.deliver(ctx, member, results) })
	}
	ticker := time.NewTicker(resendInterval)
	defer ticker.Stop()
	for {
		changed := r.cluster.Changed()
		if done, err := r.step(ctx); done {
			r.end(err)
			return err
		}
		select {
		case res := <-results:
			r.record(res)
		case <-ticker.C:
			if slices.ContainsFunc(r.before.InSync, r.succeeded) {
				r.waited += resendInterval
			}
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// end records what the round has shown about the replicas.
func (r *round) end(err error) {
	if err != nil {
		r.failedAt = time.Now()
	}
	r.recordAcks()
}

// deliver sends the request to one replica until it succeeds, or the round ends.
func (r *round) deliver(ctx context.Context, member topology.Member, results chan<- result) {
	req := r.req
	req.Member = member
	for ctx.Err() == nil {
		response, err := r.host.Call(ctx, req)
		select {
		case results <- result{member, response, err}:
		case <-ctx.Done():
		}
		if err == nil {
			return
		}
		_ = sleep.For(ctx, resendInterval)
	}
}

func (r *round) record(res result) {
	if res.member.Node == r.host.ID {
		r.onLocalResult()
	}
	if res.err == nil || appdata.IsError(res.err) || errors.Is(res.err, follower.ErrStalled) {
		r.withDB[res.member.Node] = r.processes[res.member.Node]
	}
	r.errs[res.member] = res.err
	if res.err != nil {
		return
	}
	r.responses[res.member] = res.response
	if r.before.IsInSync(res.member) {
		r.acks = append(r.acks, ack{node: res.member.Node, took: time.Since(r.began)})
	}
	if r.req.Op == follower.OpStore {
		r.cluster.Failures.Clear(r.partition.Index, res.member.Node)
	}
}

// step decides whether the round is done. Otherwise it evicts a replica that is overdue.
func (r *round) step(ctx context.Context) (done bool, err error) {
	m, p := r.current()
	if p.Epoch == r.partition.Epoch {
		r.latest = p
	}
	if r.bypassesEligible(r.latest) {
		err := r.RevokeEligible(ctx, r.partition)
		return err != nil, err
	}
	missing := r.missing(r.latest)
	if len(missing) == 0 && r.latest.Epoch == r.partition.Epoch {
		return r.awaitDepartures(ctx, p)
	}
	switch unsupported := slices.IndexFunc(missing, r.isUnsupported); {
	case r.host.Context.Err() != nil:
		return true, fault.ErrStopped
	case p.Epoch != r.partition.Epoch:
		return true, errNotPrimary
	case ctx.Err() != nil:
		return true, r.report(missing...)
	case unsupported >= 0:
		// An eviction would not help: that node would copy the partition without asking for the writes.
		return true, fmt.Errorf("%s: %w", missing[unsupported].Node, follower.ErrUnsupported)
	case r.blocksSuccessor(m, p):
		return true, r.report(r.self())
	case r.allStoragesFailed(p):
		for _, member := range p.InSync {
			r.cluster.Failures.RecordRejection(p, member, r.errs[member])
		}
		return true, fmt.Errorf("%w: %w", errRejected, r.errs[r.self()])
	case r.evictSpared(ctx, m, p, missing):
		return false, nil
	default:
		return r.evictOverdue(ctx, m, p, missing)
	}
}

// awaitDepartures ends a round that all members have executed, once no departing replica serves reads.
func (r *round) awaitDepartures(ctx context.Context, p *topology.Partition) (done bool, err error) {
	reader := r.departingReader(p)
	switch {
	case reader == "":
		return true, nil
	case ctx.Err() != nil:
		return true, fmt.Errorf("%s has not learned that its replica is no longer in sync", reader)
	default:
		return false, nil
	}
}

// missing returns the members for which the round still waits. p must be of the term's epoch. In a
// later one, a replica without the write may have been elected, undone the write, and left again.
func (r *round) missing(p *topology.Partition) (missing []topology.Member) {
	for _, member := range p.Members {
		required := p.IsInSync(member) || slices.Contains(r.targets, member)
		if required && !r.succeeded(member) {
			missing = append(missing, member)
		}
	}
	return missing
}

func (r *round) succeeded(member topology.Member) bool {
	_, ok := r.responses[member]
	return ok
}

func (r *round) isUnsupported(member topology.Member) bool {
	return errors.Is(r.errs[member], follower.ErrUnsupported)
}

func (r *round) allStoragesFailed(p *topology.Partition) bool {
	for _, member := range p.InSync {
		if !appdata.IsError(r.errs[member]) {
			return false
		}
	}
	return true
}

// blocksSuccessor reports whether the only in-sync replica hangs, while a learner could replace it.
// A learner can catch up only between two rounds.
func (r *round) blocksSuccessor(m *topology.Map, p *topology.Partition) bool {
	if topology.LiveInSync(m, p) > 1 || r.succeeded(r.self()) || time.Since(r.began) < errorGrace {
		return false
	}
	isLearner := func(member topology.Member) bool { return m.Present(member) && !p.IsInSync(member) }
	return r.host.StoreHangs() && slices.ContainsFunc(p.Members, isLearner)
}

// report records the failures of replicas for operators, and returns one of them.
func (r *round) report(failed ...topology.Member) (err error) {
	for _, member := range failed {
		cause := cmp.Or(r.errs[member], errors.New("it does not respond in time"))
		r.cluster.Failures.Record(r.before, member, cause)
		err = fmt.Errorf("%s: %w", member.Node, cause)
	}
	return err
}

// checkMinInSync returns an error if the round has succeeded only because too many replicas have gone down.
func (r *round) checkMinInSync() error {
	m := r.host.Map()
	stored := 0
	for member := range r.responses {
		if r.before.IsInSync(member) || r.latest.IsInSync(member) {
			stored++
		}
	}
	if stored < m.Config.MinInSync {
		return fmt.Errorf("it is on %d in-sync replicas, and MinInSync is %d", stored, m.Config.MinInSync)
	}
	return nil
}
