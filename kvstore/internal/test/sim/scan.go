package sim

import (
	"bytes"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// pageDelay is the longest time before a client asks for the next page, in a run of one partition.
const pageDelay = 300 * time.Millisecond

// scan reads the keys of an operation from one snapshot, one key per page. It stands for package
// scan, which needs the real storage. The client asks the same process for all pages, and waits for
// at most pause after the first.
func (t *task) scan(op *operation, pause, deadline time.Duration) ([]api.Result, error) {
	if op.anyCopy {
		if results, ok := t.scanClean(op); ok {
			return results, nil
		}
	}
	n := t.node
	e := newEnv(n, t, deadline)
	clock, epoch, err := n.primary.Settle(&e.attempt.Env, nil)
	if e.waitedForKeys {
		n.w.count(barriers)
	}
	if txn.IsBehindLarge(err) {
		return nil, err // its client tries again
	}
	if err != nil {
		return nil, e.simplify(err)
	}
	since := n.committed
	if t.c != nil && t.c.trouble.large > 0 { // the server may wait for its storage here
		t.delay(t.c.between(0, 60*time.Millisecond))
	}
	t.preempt()

	snapshot := make([]command.Item, len(op.steps))
	for i := range op.steps {
		snapshot[i] = n.items[string(command.UserKey(op.steps[i].Key))]
	}
	if t.c != nil && !t.takesWholeSnapshot(epoch, since) {
		return t.scan(op, pause, deadline)
	}
	n.w.count(scans)

	var results []api.Result
	for i, item := range snapshot {
		key := command.UserKey(op.steps[i].Key)
		if item.Expired(clock) {
			if !t.expire(key, epoch, deadline) {
				return nil, errNotServing
			}
			item = command.Item{}
		}
		results = append(results, value(item)...)
		if i > 0 {
			continue
		}
		// The lease is checked after the first page has been read.
		if err := e.Confirm(epoch); err != nil {
			return nil, err
		}
		t.delay(n.w.between(0, pause))
	}
	return results, nil
}

// scanClean reads the keys of an operation from a snapshot of the task's own replica, as a clean view of
// package replica does. It returns false if the scan needs the primary.
func (t *task) scanClean(op *operation) (results []api.Result, ok bool) {
	n := t.node
	clocks := map[*world]uint64{n.w: n.w.leader().expiryNow()}
	env := &copiesEnv{task: t}
	clean, err := execute.BeginCleanScan(env, &nodeCopy{env: env, node: n, process: n.process, dirty: n.dirty}, nil)
	if err != nil {
		return nil, false
	}
	if t.c != nil && t.c.trouble.large > 0 { // the server may wait for its storage here
		t.delay(t.c.between(0, 60*time.Millisecond))
	}
	t.preempt()

	at := place{part: n.w.partition, at: partition.Position{LSN: n.committed}}
	for i := range op.steps {
		key := op.steps[i].Key
		item := n.items[string(command.UserKey(key))]
		isDirty := slices.ContainsFunc(clean.Dirty, func(dirty []byte) bool { return bytes.Equal(dirty, key) })
		if isDirty || item.Expired(clean.Horizon) {
			return nil, false
		}
		if item.Expires != 0 {
			env.expiries = append(env.expiries, expiryIn{n.w, item.Expires})
		}
		results = append(results, value(item)...)
	}
	if clean.Confirm() != nil {
		return nil, false
	}

	env.checkExpiries(clocks)
	if t.c != nil && len(clean.Dirty) == 0 { // else it was a range, which is no snapshot
		t.c.snapshots = append(t.c.snapshots, at)
	}
	if n.servingEpoch() == 0 {
		n.w.count(followerScans)
	}
	return results, true
}

// expire deletes a value that had expired in a snapshot, and reports whether the scan may omit it.
// That is certain only if the epoch still lasts afterwards.
func (t *task) expire(key []byte, epoch uint64, deadline time.Duration) bool {
	t.w.count(expirations)
	err := t.deleteExpired(key, deadline)
	return err == nil && t.node.servingEpoch() == epoch
}
