package db

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// CatchUp makes a learner on this node identical to the primary. copyItems is the copier. If
// CatchUp returns nil, the learner may join the in-sync set.
func (db *DB) CatchUp(ctx context.Context, partition int, member topology.Member, copyItems func() error) error {
	l := learner{DB: db, partition: partition, member: member, wasEvicted: db.isEvicted(partition)}
	p := db.host.Partition(partition)
	if cause := db.host.RecentFailure(partition); cause != nil { // it has probably caused an eviction
		db.storageHealth.record(partition, cause)
	}
	err := db.host.Copying(ctx, p, func() error {
		if err := l.insist(ctx, l.subscribe); err != nil {
			return err
		}
		l.hasBegun = true
		db.host.Ledger.Rebuild(p.ID)
		if err := l.prepareCopy(ctx, p); err != nil {
			return err
		}
		err := l.copyChangedKeys(ctx, p)
		if errors.Is(err, ledger.ErrNoCheckpoint) {
			return l.copyAll(ctx, p, copyItems, err)
		}
		return err
	})
	if errors.Is(err, errAhead) {
		err = cmp.Or(l.startOver(ctx), err)
	}
	if err == nil && !l.skipsComparison {
		db.host.CaughtUp(p, l.synced.Latest, l.history)
	}
	if appdata.IsError(err) && ctx.Err() == nil {
		db.cluster.Failures.Record(p, member, err)
		db.storageHealth.record(partition, err)
	}
	return err
}

// learner is one attempt of this node to catch up.
type learner struct {
	*DB
	partition int
	member    topology.Member

	// hasBegun is set once the learner has subscribed.
	hasBegun bool
	// compared is the last page that equals the primary's.
	compared appdata.Extent
	// synced is the primary's last response.
	synced response
	// history is that of the primary.
	history ledger.History
	// skipsComparison is set during an upgrade: see [learner.insist].
	skipsComparison bool
	// wasEvicted is the result of [DB.isEvicted]. wasOnlySlow is set if the reason was a degraded node
	// whose storage works.
	wasEvicted, wasOnlySlow bool
	// newest is the newest value that [learner.compareKeys] has seen.
	newest appdata.Summary
}

// copyAll copies and compares the whole partition. reason says why its changed keys are not enough.
func (l *learner) copyAll(ctx context.Context, p *topology.Partition, copyItems func() error, reason error) error {
	if l.host.Reached(p).IsAssigned() {
		l.host.Log.Info("a returning replica is compared in full", "partition_id", p.ID, "reason", reason)
		// The next attempt must not mistake a half-repaired replica for an intact one.
		l.host.Ledger.InvalidateKeyLog(p.ID)
	}
	if err := copyItems(); err != nil {
		return err
	}
	return l.compare(ctx)
}

// insist retries a step while the primary changes, or lets this node wait after an eviction.
//
// While a node of the partition has no DB, no DB writes to it. Before the first deletion, the copy
// alone is then enough, so an application can introduce its DB node by node.
func (l *learner) insist(ctx context.Context, step func(context.Context, *topology.Partition) error) error {
	deadline := time.Now().Add(maxBackoff + retryTime)
	defer l.setWaiting(nil)
	for {
		err := step(ctx, l.host.Partition(l.partition))
		if errors.Is(err, follower.ErrUnsupported) && !needsComparison(l.host.Map(), l.partition) {
			l.skipsComparison = true
			return nil
		}
		if err == nil || appdata.IsError(err) || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
		l.setWaiting(err)
		_ = sleep.For(ctx, wait.MaxRetry)
		if l.isHeldBack() {
			l.wasOnlySlow = l.ownReason() != degraded.FailingStorage
			l.waitHeldBack(ctx)
			deadline = time.Now().Add(maxBackoff + retryTime)
		}
	}
}

func (l *learner) setWaiting(reason error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting[l.partition] = reason
}

// Waiting says why the learner of a partition waits for its primary, or returns "".
func (db *DB) Waiting(partition int) string {
	db.mu.Lock()
	defer db.mu.Unlock()
	if reason := db.waiting[partition]; reason != nil {
		return appdata.DescribeFailure(reason)
	}
	return ""
}

// subscribe returns when the primary has finished its writes in flight. All later ones include this learner.
func (l *learner) subscribe(ctx context.Context, p *topology.Partition) error {
	return l.syncKeys(ctx, p, nil)
}

func (l *learner) syncKeys(ctx context.Context, p *topology.Partition, differing []string) error {
	resp, err := l.requestSync(ctx, p, l.member, differing)
	if err == nil {
		l.synced = resp
	}
	return err
}

// compare finds what the copier cannot fix, because it only adds items. This node may have a write
// that never succeeded, or a value whose tombstone the others have dropped.
func (l *learner) compare(ctx context.Context) error {
	if err := l.finishWrites(ctx); err != nil {
		return err
	}
	l.skipsComparison = false
	for {
		err := l.insist(ctx, l.compareNextPage)
		if err != nil || l.skipsComparison || l.compared.Items == 0 {
			return err
		}
	}
}

// finishWrites comes between the copy and the comparison.
func (l *learner) finishWrites(ctx context.Context) error {
	// A deletion in flight may have reached this node before the copier brought the value back. Until
	// the primary has executed it too, both would look equal.
	if err := l.insist(ctx, l.subscribe); err != nil {
		return fmt.Errorf("wait for the writes in flight: %w", err)
	}
	return l.repairDoubts(ctx)
}

func (l *learner) compareNextPage(ctx context.Context, p *topology.Partition) error {
	page := l.host.PageAfter(l.compared)
	primary, _ := p.MemberOf(p.Primary)
	compared, err := l.comparePage(ctx, l.member, primary, p.Index, page)
	if err != nil {
		return err
	}
	if err := l.syncKeys(ctx, p, compared.differing()); err != nil {
		return err
	}
	if err := checkVersions(compared.local.Summaries, l.synced.Latest); err != nil {
		return &appdata.Error{Cause: err}
	}
	if compared.common.Items == 0 {
		l.host.Ledger.MarkChecked(p.ID)
		if err := l.fetchHistory(ctx, p); err != nil {
			return err
		}
	}
	l.compared = compared.common
	return nil
}

func (l *learner) fetchHistory(ctx context.Context, p *topology.Partition) (err error) {
	ctx, cancel := l.untilSilent(ctx, p.Primary, roundTimeout)
	defer cancel()
	primary, _ := p.MemberOf(p.Primary)
	l.history, err = l.host.History(ctx, p.Index, primary, nil)
	return err
}

// requestSync calls [term.sync] on the primary of p's epoch, for the replica on this node.
func (db *DB) requestSync(ctx context.Context, p *topology.Partition, member topology.Member, differing []string) (response, error) {
	req := request{Op: opSync, Partition: p.Index, Wait: retryTime, Learner: member, Epoch: p.Epoch, Keys: differing, Starting: db.cluster.IsStarting()}
	return db.sendOnce(ctx, req)
}

// sync is the primary's side. It runs between two batches, includes the learner in all later ones,
// and repairs the keys that the learner has found. blocked is the error of the last repair, or nil.
// An in-sync replica sends the same request for the keys of its late commits.
func (t *term) sync(req request, blocked error) error {
	m, p := t.current()
	if req.Epoch != t.partition.Epoch || !t.host.IsPrimary(t.partition) || !p.IsMember(req.Learner) {
		return errors.New("the primary and the learner have different maps")
	}
	if !p.IsInSync(req.Learner) {
		t.starting.record(m.Node(req.Learner.Node), req.Starting)
	}
	if err := t.holdBack(m, p, req.Learner); err != nil {
		return err
	}
	if err := t.resume(req.Learner); err != nil {
		return err
	}
	t.settled = false
	if !t.opened || blocked != nil && p.IsInSync(req.Learner) {
		return blocked
	}
	if err := t.repair(slices.DeleteFunc(slices.Clone(req.Keys), t.dirty.has)); err != nil {
		return err
	}
	if blocked == nil {
		t.dirty.clear()
		return nil
	}
	return t.syncDirty(req.Learner, req.Keys)
}

// syncDirty lets a learner catch up while another replica blocks the repair of the dirty keys.
func (t *term) syncDirty(learner topology.Member, differing []string) error {
	end, err := t.host.Sequencer.BeginRepair(t.ctx, t.partition.Index)
	if err != nil {
		return errNotPrimary
	}
	defer end()
	toLearner := func(req follower.Request) error {
		_, err := t.call(learner, req, roundTimeout)
		return err
	}
	// Its own item may be older than the last acknowledged write, and would win if it became the primary.
	plan, err := t.availableSources(learner, differing)
	if err != nil {
		return err
	}
	if err := t.save(plan.losers[learner], toLearner); err != nil {
		return err
	}
	for source, keys := range plan.differing {
		if err := t.rewrite(source, keys, toLearner); err != nil {
			return err
		}
	}
	// It may have copied a dirty key, and may outlive all replicas that know it as pending.
	return toLearner(follower.Request{Op: follower.OpPending, Keys: t.dirty.sorted()})
}

// availableSources groups keys by the replica that has the right item. Unlike [term.compare], it
// leaves out the replicas that fail.
func (t *term) availableSources(learner topology.Member, keys []string) (*repairPlan, error) {
	plan := newRepairPlan()
	if len(keys) == 0 {
		return plan, nil
	}
	_, p := t.current()
	summaries := map[topology.Member][]appdata.Summary{}
	for _, member := range append(slices.Clone(p.InSync), learner) {
		if response, err := t.call(member, follower.Request{Op: follower.OpSummarize, Keys: keys}, follower.StallTime); err == nil {
			summaries[member] = response.Summaries
		}
	}
	if summaries[learner] == nil { // its items could not be saved
		return nil, errors.New("the learner has not reported its items")
	}
	for i, key := range keys {
		held := map[topology.Member]appdata.Summary{}
		for member := range summaries {
			held[member] = summaries[member][i]
		}
		plan.add(key, held, t.sourceOf(held))
	}
	return plan, nil
}
