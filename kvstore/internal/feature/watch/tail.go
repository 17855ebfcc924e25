package watch

import (
	"bytes"
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Written has the clients' keys that one entry of a log sets or deletes, encoded as in the log.
type Written struct {
	At   partition.Position `json:"at"`
	Keys [][]byte           `json:"keys"`
}

// tailAnswer is the part of an answer that a [Tail] asks for.
type tailAnswer struct {
	Written []Written `json:"written,omitempty"`
	// Current is set if the answer reaches the last commit, and no other node leads the partition.
	Current bool `json:"current,omitempty"`
}

// add adds the keys of an entry, and returns about their size in the answer.
func (a *tailAnswer) add(at partition.Position, e effect.Entry) (size int) {
	w := Written{At: at}
	for _, o := range e.Effects {
		if _, _, ok := command.SplitKey(o.Key); ok {
			w.Keys = append(w.Keys, bytes.Clone(o.Key))
		}
	}
	if len(w.Keys) == 0 {
		return 0
	}
	a.Written = append(a.Written, w)
	return changeOverhead + 4*len(w.Keys)
}

// Tail reports the names of all keys that are written in one partition. It shares the feeds with
// the watches. It has no cursor and no queue, so it breaks where a watch would read the log.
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
	req := changesRequest{Now: true, After: []progress{{Partition: id, Tail: true}}}
	answers, err := wr.fetchAlone(ctx, wr.core.Cluster.Map().Partitions[id].Primary, req)
	if err != nil {
		return nil, err
	}
	if len(answers) == 0 || answers[0].Tail == nil || !answers[0].Tail.Current {
		return nil, engine.ErrNotServing
	}
	t := &Tail{watcher: wr, partition: id, report: report, start: answers[0].To, current: time.Now()}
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
	if r := t.watcher.core.Engine.Replica(uint32(t.partition)); r != nil {
		if head := r.Head(); head.LSN > t.start.LSN {
			return head
		}
	}
	return t.start
}

// Close ends the reports. It is called once.
func (t *Tail) Close() {
	h := t.watcher.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	h.parts[t.partition].tail = nil
	h.leave(t.partition)
	signal(h.edited)
}

// attach adds a tail to its partition. A request that is under way lacks the keys, so its answer no
// longer counts.
func (h *hub) attach(t *Tail) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.join(t.partition)
	if p.at == (partition.Position{}) {
		p.at = t.start
		h.ready.Announce()
	}
	p.tail, p.request, h.grown = t, 0, true
	signal(h.edited)
}

// deliver reports an answer that continues from the position of the partition.
func (t *Tail) deliver(a changesAnswer, now time.Time) {
	switch {
	case t == nil || t.current.IsZero():
	case a.Gone || a.Tail == nil: // release 1001d72 sends no keys
		t.current = time.Time{}
	default:
		if len(a.Tail.Written) > 0 {
			t.report(a.Tail.Written)
		}
		if a.Tail.Current {
			t.current = now
		}
	}
}
