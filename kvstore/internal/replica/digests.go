package replica

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// keptDigests is how many marks a copy keeps the digest of. A comparison needs
// the last mark or the one before it.
const keptDigests = 16

// digests holds the digests of a copy after its last marks.
type digests struct {
	mu sync.Mutex
	// changing is set while the storage is being written. It may then be ahead
	// of marks.
	changing bool
	marks    []storage.Checkpoint
}

func (d *digests) change() {
	d.mu.Lock()
	d.changing = true
	d.mu.Unlock()
}

// changed ends a change that began with change, and records the digests at its
// marks.
func (d *digests) changed(marks []*storage.Checkpoint) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changing = false
	for _, c := range marks {
		d.marks = append(d.marks, *c)
	}
	if n := len(d.marks) - keptDigests; n > 0 {
		d.marks = append([]storage.Checkpoint(nil), d.marks[n:]...)
	}
}

// forgetMarks drops the recorded digests, because a repair may have corrected them.
func (d *digests) forgetMarks() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.marks = nil
}

// DigestAt implements [engine.State].
func (r *Replica) DigestAt(ctx context.Context, lsn uint64) (engine.Checkpoint, error) {
	promoted := false
	for {
		committed, changed := r.node.committed.Next(), r.node.stored.Next()
		c, stored, err := r.digestNow(lsn)
		if stored || err != nil {
			return checkpointOf(c), err
		}
		last := r.overlay.last().LSN
		if last == lsn {
			r.node.applier.freeze(r) // only marks are stored without this
		}
		if last >= lsn && !promoted {
			r.node.applier.promote(r)
			promoted = true
		}
		select {
		case <-committed:
		case <-changed:
		case <-ctx.Done():
			return engine.Checkpoint{}, ctx.Err()
		}
	}
}

func (r *Replica) digestNow(lsn uint64) (c storage.Checkpoint, stored bool, err error) {
	d := &r.digests
	d.mu.Lock()
	defer d.mu.Unlock()
	c, _ = r.node.storage.Checkpoint(r.ID())
	if c.LSN == lsn && !d.changing {
		return c, true, nil
	}
	// A storage with a backlog is nearly always changing, so the marks must count meanwhile.
	for _, m := range d.marks {
		if m.LSN == lsn && m.Generation == c.Generation {
			return m, true, nil
		}
	}
	if d.changing || c.LSN < lsn {
		return c, false, nil
	}
	return c, false, engine.ErrForgotten
}
