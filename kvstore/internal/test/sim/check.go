package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// heal ends all faults: every node runs and every link works. stayAway may keep
// one node away.
func (w *world) heal() {
	w.healing = true
	w.network = network{}
	for _, n := range w.nodes {
		w.control.assign(n)
	}
	w.stayAway()
	for _, n := range w.nodes {
		n.paused = 0
		if !n.up && (n != w.away || w.apart) {
			n.start()
		}
	}
}

// stayAway keeps an in-sync member down until the end of the run, or cuts its
// links to the other nodes. It does so only if the cluster can serve without
// that member: another member is in-sync, and enough members remain.
func (w *world) stayAway() {
	inSync := w.control.view.InSync
	if w.control.view.MinInSync < 2 || len(w.nodes) <= max(w.control.view.MinInSync, w.control.pendingMinInSync) || len(inSync) < 2 || !w.disksKnown() || w.lossy() || !w.chance(0.6) {
		return
	}
	isWiped := func(m partition.Member) bool { return w.nodes[nodeOf(m)].disk.Store != m.Store }
	if slices.ContainsFunc(w.control.view.Members, isWiped) {
		return // the primary may have compared that copy before, and still take it for in sync
	}
	w.away = w.nodes[nodeOf(pick(w, inSync...))]
	if w.apart = w.chance(0.5); w.apart {
		w.away = pick(w, w.away, w.leader())
	}
	if !w.mayLose(w.away) {
		w.away, w.apart = nil, false
		return
	}
	if w.apart {
		w.separate(w.away, forever-w.now-lease)
	} else {
		w.away.crash()
	}
}

// settle runs the healed cluster until no work is left. It reports a violation
// if that takes too long.
func (w *world) settle() {
	const enough = 20 * time.Second
	for end := w.now + enough; w.unsettled() != ""; {
		if w.now >= end {
			w.violate(Recovery, "healed, but %s", w.unsettled())
		}
		w.runUntil(w.now + 50*time.Millisecond)
	}
}

// unsettled describes work that is still to be done, or returns "" if there is
// none.
func (w *world) unsettled() string {
	c := w.control
	there := len(w.nodes)
	if w.away != nil {
		there--
	}
	for _, m := range c.view.InSync {
		if w.nodes[nodeOf(m)] == w.away {
			return fmt.Sprintf("the in-sync set %v includes a node that stays away", c.view.InSync)
		}
	}
	if len(c.view.InSync) != there {
		return fmt.Sprintf("in-sync are %v of %v", c.view.InSync, c.view.Members)
	}
	leader := w.leader()
	if role, epoch := leader.replica.Role(); role != partition.Serving || epoch != c.view.Epoch || !leader.replica.Writable() {
		return fmt.Sprintf("%s is %v of epoch %d and the map says %d", leader.name, role, epoch, c.view.Epoch)
	}
	for _, n := range w.nodes {
		if n != w.away && (n.committed != uint64(len(w.ledger)) || n.disk.Storage.At.LSN != n.committed) {
			return fmt.Sprintf("%s has committed %d and stored %d of %d entries", n.name, n.committed, n.disk.Storage.At.LSN, len(w.ledger))
		}
	}
	for _, cl := range w.clients {
		if cl.op != nil {
			return fmt.Sprintf("client %d has no answer", cl.id)
		}
	}
	return ""
}

func (w *world) leader() *node { return w.nodes[nodeOf(w.control.view.Primary)] }

// readEverything reads every key one last time.
func (w *world) readEverything() {
	var ops []*operation
	for i, u := range w.units {
		op := &operation{unit: u}
		for cell := range u.keys {
			op.steps = append(op.steps, u.get(cell))
		}
		ops = append(ops, op)
		w.clients[i].begin(op)
	}
	w.settle()
	for _, o := range ops {
		if o.outcome != model.Succeeded {
			w.violate(Recovery, "healed, but the %s cannot be read", o.unit.name)
		}
	}
}

// checkEnd checks the replicas, the versions and the history after the cluster
// has healed.
func (w *world) checkEnd() {
	want := w.ledger.state()
	for _, n := range w.nodes {
		if n == w.away {
			continue
		}
		if diff := n.items.Differs(want); diff != "" {
			w.violate(Equality, "healed, but %s shows %s", n.name, diff)
		}
		if diff := n.disk.Storage.Items.Differs(want); diff != "" {
			w.violate(Equality, "healed, but %s has stored %s", n.name, diff)
		}
	}
	w.checkVersions()
	w.checkHistory()
}

// checkVersions checks that clients never saw one version of a key with two
// values.
func (w *world) checkVersions() {
	versions := model.Versions{}
	for _, o := range w.history {
		if o.outcome != model.Succeeded {
			continue
		}
		for i, s := range o.steps {
			r := o.results[i]
			value := string(r.Value)
			if s.Op == api.OpSet {
				value = string(s.Value)
			}
			if s.Op == api.OpExpire {
				continue
			}
			if err := versions.Add(string(s.Key), r.Version, value); err != nil {
				w.violate(Versions, "%v", err)
			}
		}
	}
}

// checkHistory checks that the history of each unit is linearizable. It leaves
// out operations of unknown outcome that never became part of the log. An
// operation that saw the effect of one of them therefore fails the check.
func (w *world) checkHistory() {
	w.history = slices.DeleteFunc(w.history, func(o *operation) bool {
		if o.outcome == model.Unknown {
			o.end = forever
		}
		return o.outcome == model.Unknown && !w.ledger.hasAny(o.appended)
	})
	for _, u := range w.units {
		w.useStaleReads(u)
		w.useCommitTimes(u)
		var ops []model.Operation
		for _, o := range w.history {
			if o.unit == u && !o.stale {
				ops = append(ops, w.modelled(o))
			}
		}
		if err := model.Check(ops, searchTimeout); err != nil {
			w.print(u)
			w.violate(Linearizability, "history of the %s (%d operations): %v", u.name, len(ops), err)
		}
	}
}

// useStaleReads moves the end of each write that a stale read has seen to the
// end of that read at the latest. The write was executed by then, so every
// later operation must see it.
func (w *world) useStaleReads(u *unit) {
	if !u.marked {
		return
	}
	wrote := map[string]*operation{}
	for _, o := range w.history {
		for i := range o.steps {
			if s := &o.steps[i]; o.unit == u && len(s.Value) > 0 {
				wrote[string(s.Value)] = o
			}
		}
	}
	for _, o := range w.history {
		if o.unit != u || !o.stale || !o.results[0].Found {
			continue
		}
		for mark := range strings.SplitAfterSeq(string(o.results[0].Value), ",") {
			if mark == "" {
				continue
			}
			by := wrote[mark]
			if by == nil || by.outcome == model.Refused {
				w.print(u)
				w.violate(Certainty, "a stale read at %v saw %q, which no operation wrote", o.end, mark)
			}
			by.end = min(by.end, o.end)
		}
	}
}

// useCommitTimes moves the start of each write of unknown outcome to its commit, before which no client may
// see it. Otherwise the search tries every order of ten such appends before each earlier read, and times out.
// A time to live counts from the real start, so such units stay as they are.
func (w *world) useCommitTimes(u *unit) {
	if u.expires {
		return
	}
	for _, o := range w.history {
		if o.unit != u || o.outcome != model.Unknown {
			continue
		}
		first := o.appended[slices.IndexFunc(o.appended, w.ledger.has)]
		o.call = w.ledger[first.LSN-1].when
	}
}

// print writes the history of a unit to the trace.
func (w *world) print(u *unit) {
	if w.opt.Trace == nil {
		return
	}
	for _, o := range w.history {
		if o.unit == u {
			fmt.Fprintln(w.opt.Trace, o)
		}
	}
}
