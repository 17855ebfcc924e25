package watch

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Written has the clients' keys that one entry of a log sets or deletes, encoded as in the log.
type Written struct {
	At   partition.Position `json:"at"`
	Keys [][]byte           `json:"keys"`
}

// Tail reports the names of all keys that are written in one partition. It shares the feeds with
// the watches. It has no cursor and no queue, so it breaks where a watch would read the log.
//
// Invariant: until it breaks, it reports every write after its start, in the order of the log. A
// broken tail stays broken.
type Tail struct {
	watcher   *Watcher
	partition int
	report    func([]Written)
	// start is the position after which writes are reported.
	start partition.Position
	// current is zero if the tail is broken. The lock of the hub guards it.
	current time.Time
}

// Tail starts a tail, which reports every write that commits after the call has returned. It asks
// the primary once, and returns an error if that does not serve. The caller must close the tail,
// and must do so before it starts another one on the partition.
//
// report runs under the lock of all watches. It must not block, nor call the watcher or a tail.
func (wr *Watcher) Tail(ctx context.Context, id int, report func([]Written)) (_ *Tail, err error) {
	defer wr.recoverAs(&err)
	primary := wr.core.Cluster.Map().Partitions[id].Primary
	q := changesQuestion{Now: true, After: []progress{{Partition: id, Tail: true}}}
	answers, err := wr.fetchAlone(ctx, primary, q)
	if err != nil {
		return nil, err
	}
	if len(answers) == 0 || answers[0].Tail == nil || !answers[0].Tail.Current {
		return nil, engine.ErrNotServing
	}
	t := &Tail{
		watcher:   wr,
		partition: id,
		report:    report,
		start:     answers[0].To,
		current:   time.Now(),
	}
	wr.hub.attach(t)
	return t, nil
}

// Current returns when the tail last knew that it had reported all writes. With a healthy primary,
// that is at most about a second ago. It returns the zero time once the tail may have missed one.
func (t *Tail) Current() time.Time {
	h := t.watcher.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	return t.current
}

// Committed returns a position that every later read of the partition includes. It is the last
// commit if this node is the primary.
func (t *Tail) Committed() partition.Position {
	r := t.watcher.core.Engine.Replica(uint32(t.partition))
	if r == nil {
		return t.start
	}
	if logEnd := r.Head(); logEnd.LSN > t.start.LSN {
		return logEnd
	}
	return t.start
}

// Close ends the reports. It is called once.
func (t *Tail) Close() {
	h := t.watcher.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	h.parts[t.partition].tail = nil
	h.removeReader(t.partition)
	signal(h.edited)
}

// attach adds a tail to its partition. A poll that is under way lacks the keys, so its answer no
// longer counts.
func (h *hub) attach(t *Tail) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.addReader(t.partition)
	if isUnknown(p.at) {
		p.at = t.start
		h.ready.Notify()
	}
	p.tail = t
	p.poll = 0
	h.grown = true
	signal(h.edited)
}

// deliver reports an answer that continues from the position of the partition.
func (t *Tail) deliver(a changesAnswer, now time.Time) {
	if t.current.IsZero() {
		return
	}
	if a.Gone || a.Tail == nil {
		t.current = time.Time{}
		return
	}
	if a.hasWrittenKeys() {
		t.report(a.Tail.Written)
	}
	if a.Tail.Current {
		t.current = now
	}
}
