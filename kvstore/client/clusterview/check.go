package clusterview

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
)

const (
	// askTimeout limits the wait for a report.
	askTimeout = 3 * time.Second
	// shortGrace is how long a check waits for further reports once the followed cluster has responded.
	// longGrace applies if only another cluster has, because that may end in a switch.
	shortGrace = 250 * time.Millisecond
	longGrace  = time.Second
	// confirmations is how often an endpoint is asked again before a switch. A load balancer with nodes
	// of two clusters would otherwise send the client back and forth.
	confirmations = 12
)

// check asks all endpoints and members, and updates the view. known are reports that the caller already has.
func (v *View) check(ctx context.Context, known ...report) {
	select {
	case v.checking <- struct{}{}:
		defer func() { <-v.checking }()
	case <-ctx.Done():
		return
	}
	v.mu.Lock()
	known = filter(known, func(r report) bool { return !r.askedAt.Before(v.checkedAt) || v.knowledge.uuid == "" })
	addrs := distinct(slices.Concat(v.endpoints, v.knowledge.members))
	v.mu.Unlock()

	addrs = filter(addrs, func(addr string) bool { return !slices.Contains(addrsOf(known), addr) })
	reports := v.askAll(ctx, addrs, known)
	if addr, ok := v.proxyToConfirm(reports); ok {
		again := v.askAll(ctx, slices.Repeat([]string{addr}, confirmations), nil)
		reports = append(again, reports...)
	}
	if ctx.Err() == nil {
		v.update(reports)
	}
}

// askAll asks the addresses concurrently, and returns their reports after the known ones. It does not
// wait long for a node that hangs.
func (v *View) askAll(ctx context.Context, addrs []string, known []report) []report {
	timeout := askTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/4) // the rest is for the caller's request
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	followed := v.Current().UUID
	startGrace := func(r report) {
		switch {
		case r.uuid == "":
		case r.uuid == followed || followed == "":
			time.AfterFunc(shortGrace, cancel)
		default:
			time.AfterFunc(longGrace, cancel)
		}
	}
	for _, r := range known {
		startGrace(r)
	}

	reports := make([]report, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			reports[i] = v.ask(ctx, addr)
			startGrace(reports[i])
		})
	}
	asking.Wait()
	return slices.Concat(known, reports)
}

// proxyToConfirm returns an endpoint that may be a load balancer, if the reports would cause a switch
// or end a conflict.
func (v *View) proxyToConfirm(reports []report) (addr string, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	k := &v.knowledge
	d := k.decide(reports)
	switches := k.uuid != "" && d.uuid != k.uuid
	endsConflict := d.conflict == nil && v.Current().conflict != nil
	if !switches && !endsConflict {
		return "", false
	}
	for _, r := range reports {
		if r.uuid == d.uuid && !k.isOfNodeAddress(r) {
			return r.addr, true
		}
	}
	return "", false
}

// update decides on the reports of a check, and publishes the result.
func (v *View) update(reports []report) {
	v.mu.Lock()
	d := v.knowledge.decide(reports)
	v.knowledge.apply(d, reports)
	v.prefetchMembers()
	v.Ring.replace(v.knowledge.addresses(reports))
	v.checkedAt = time.Now()
	v.mu.Unlock()

	previous := v.Current()
	next := *previous
	if previous.UUID != "" && previous.UUID != d.uuid {
		// Locks and watches end before any request can use the new cluster.
		previous.leave(errSwitched(previous.UUID, d.uuid))
		next = *newCluster()
		v.log.Warn("the endpoints lead to another cluster, which the client uses from now on", "from", previous.UUID, "to", d.uuid)
	}
	if d.conflict != nil && previous.conflict == nil {
		v.log.Warn("the client sends no requests", "cause", d.conflict)
	}
	next.UUID = d.uuid
	next.conflict = d.conflict
	v.current.Store(&next)
}

// poll asks one endpoint, and makes a full check only if something has changed. So the cost of following
// a cluster does not grow with its size.
func (v *View) poll(ctx context.Context, round int) {
	r, changed, healthy := v.sample(ctx, v.endpoints[round%len(v.endpoints)])
	if inUse := v.Ring.Pick(); !changed && !healthy && inUse != r.addr {
		r, changed, healthy = v.sample(ctx, inUse)
	}
	if changed || !healthy {
		v.check(ctx, r)
	}
}

// sample asks one address, and learns the members from it. changed is set if it names another cluster
// than in the last check. healthy is set if it leads to a member that knows the leader.
func (v *View) sample(ctx context.Context, addr string) (r report, changed, healthy bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	r = v.ask(ctx, addr)

	v.mu.Lock()
	defer v.mu.Unlock()
	k := &v.knowledge
	k.learn(r)
	v.prefetchMembers()
	last := k.last[addr]
	inRing := slices.Contains(v.Ring.All(), addr)
	changed = r.uuid != last.uuid || identity.IsMismatch(r.err) != identity.IsMismatch(last.err)
	hasRejoined := k.serves(r) && !inRing
	return r, changed || hasRejoined, k.serves(r) && r.hasLeader
}
