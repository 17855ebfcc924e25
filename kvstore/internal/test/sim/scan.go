package sim

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// pageDelay is the longest time before a client asks for the next page, in a run of one partition.
const pageDelay = 300 * time.Millisecond

// scan reads the keys of an operation from one snapshot, one key per page. It stands for package
// scan, which needs the real storage. The client asks the same process for all pages, and waits for
// at most pause after the first.
func (t *task) scan(op *operation, pause, deadline time.Duration) ([]api.Result, error) {
	n := t.node
	e := newEnv(n, t, deadline)
	clock, epoch, err := n.primary.Settle(&e.attempt.Env, nil)
	if e.waitedForKeys {
		n.w.count(barriers)
	}
	if txn.IsBehindLarge(err) {
		return nil, errNotServing // its client tries again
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

// expire deletes a value that had expired in a snapshot, and reports whether the scan may omit it.
// That is certain only if the epoch still lasts afterwards.
func (t *task) expire(key []byte, epoch uint64, deadline time.Duration) bool {
	t.w.count(expirations)
	err := t.deleteExpired(key, deadline)
	return err == nil && t.node.servingEpoch() == epoch
}
