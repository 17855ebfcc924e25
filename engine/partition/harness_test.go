package partition

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// story is a cluster that a test controls step by step. Messages, fsyncs and
// changes of the view happen only when the test asks for them.
type story struct {
	t     testing.TB
	view  View
	nodes []*actor
	mail  []Message
	now   time.Duration
	// verdict is the result of every digest comparison. While it is undecided,
	// comparisons get no answer.
	verdict Verdict
	// unconnected is a node to which nothing can be sent. Messages to it are not taken.
	unconnected string
}

// actor is one node: its disk, its replica, and the requests of the replica.
type actor struct {
	name string
	r    *Replica

	// The disk: the fsynced entries, and those that are only written.
	disk     disk
	unsynced []Write
	applied  Position
	retained uint64 // the first LSN that the log still holds

	committed []Entry
	confirmed []Confirmed
	proposals []InSyncChange
	transfers []Transfer
	verify    []Verify
	refused   []Member
	snapshot  *Member
	lost      int // how often the replica has reported a loss
	fatal     error
}

type disk struct {
	state   State
	base    Position
	entries []Entry
	commit  uint64
}

func (d *disk) apply(w Write) {
	if w.HasReset {
		d.base, d.entries, d.commit = w.Reset, nil, 0
	}
	if w.HasState {
		d.state = w.State
	}
	for _, e := range w.Entries {
		d.entries, d.commit = append(slices.Clip(d.entries[:e.LSN-1-d.base.LSN]), e), w.Commit
	}
}

func storyMember(name string) Member {
	return Member{Node: name, Store: "disk-" + name, Incarnation: 1}
}

func storyMembers(names ...string) (members []Member) {
	for _, name := range names {
		members = append(members, storyMember(name))
	}
	return members
}

// newStory returns a cluster in which A is the primary of epoch 1 and all
// members are in sync. No node has seen the view yet.
func newStory(t testing.TB, names ...string) *story {
	s := &story{t: t, verdict: Equal, view: View{
		Epoch: 1, Version: 1, Primary: storyMember(names[0]),
		Members: storyMembers(names...), InSync: storyMembers(names...), MinInSync: 2,
	}}
	for _, name := range names {
		a := &actor{name: name, retained: 1}
		s.nodes = append(s.nodes, a)
		s.start(a)
	}
	return s
}

// serving returns a story in which A serves epoch 1 and all nodes have seen the
// view.
func serving(t testing.TB, names ...string) *story {
	s := newStory(t, names...)
	s.tell(names...)
	s.settle()
	s.wantRole("A", Serving)
	return s
}

func (s *story) node(name string) *actor {
	i := slices.IndexFunc(s.nodes, func(a *actor) bool { return a.name == name })
	return s.nodes[i]
}

// start creates the replica from the entries on disk. Entries that were not
// fsynced are lost.
func (s *story) start(a *actor) {
	s.t.Helper()
	last := a.disk.base.LSN + uint64(len(a.disk.entries))
	rec := Recovered{State: a.disk.state, Base: a.disk.base, Last: last, Applied: a.applied, Commit: a.disk.commit}
	for i, e := range a.disk.entries {
		if i == 0 || a.disk.entries[i-1].Epoch != e.Epoch {
			rec.Runs = append(rec.Runs, e.Position())
		}
		if e.LSN > max(a.applied.LSN, a.disk.commit) {
			rec.Uncommitted = append(rec.Uncommitted, e)
		}
	}
	r, err := New(DefaultConfig(a.name, "disk-"+a.name), rec)
	if err != nil {
		s.t.Fatalf("%s does not start: %v", a.name, err)
	}
	*a = actor{name: a.name, r: r, disk: a.disk, applied: a.applied, retained: a.retained}
	for _, e := range a.disk.entries {
		if e.LSN > a.applied.LSN && e.LSN <= r.Commit() {
			a.committed = append(a.committed, e)
		}
	}
	a.r.Tick(s.now)
	s.drain(a)
}

// restart kills a node and starts it again.
func (s *story) restart(name string) {
	s.t.Helper()
	s.start(s.node(name))
}

// do calls f with the replica of a node and records the requests that result.
func (s *story) do(name string, f func(*Replica)) {
	a := s.node(name)
	f(a.r)
	s.drain(a)
}

func (s *story) drain(a *actor) {
	out := a.r.Drain()
	a.unsynced = append(a.unsynced, out.Writes...)
	s.mail = append(s.mail, out.Messages...)
	a.committed = append(a.committed, out.Committed...)
	a.confirmed = append(a.confirmed, out.Confirmed...)
	if out.InSync != nil {
		a.proposals = append(a.proposals, *out.InSync)
	}
	if out.Transfer != nil {
		a.transfers = append(a.transfers, *out.Transfer)
	}
	a.refused = append(a.refused, out.Refused...)
	a.verify = append(a.verify, out.Verify...)
	if out.Snapshot != nil {
		a.snapshot = out.Snapshot
	}
	if out.Lost {
		a.lost++
	}
	if out.Fatal != nil {
		a.fatal = out.Fatal
	}
	for _, to := range out.Ready {
		if to.Node != s.unconnected {
			s.pull(a, to)
		}
	}
	if len(out.Verify) > 0 && s.verdict != Undecided {
		s.answer(a, s.verdict, out.Verify...)
	}
}

// answer sends the verdict for comparisons that a node has requested.
func (s *story) answer(a *actor, verdict Verdict, asked ...Verify) {
	for _, v := range asked {
		a.r.Verified(v, verdict)
	}
	s.drain(a)
}

// pull queues everything that a has to send to a peer.
func (s *story) pull(a *actor, to Member) {
	for {
		m, load, ok := nextAppend(s.t, a.r, to)
		if !ok {
			return
		}
		if load {
			if m, ok = a.r.Loaded(m, a.read(m.Prev.LSN+1)); !ok {
				continue
			}
		}
		s.mail = append(s.mail, m)
	}
}

// nextAppend calls NextAppend and checks that it requests a load exactly when
// MustLoad reports one.
func nextAppend(t testing.TB, r *Replica, to Member) (m Message, load, ok bool) {
	t.Helper()
	want := r.MustLoad(to)
	if m, load, ok = r.NextAppend(to); load != want {
		t.Fatalf("MustLoad says %v, and NextAppend %v, %+v", want, load, m)
	}
	return m, load, ok
}

// read returns the entries of the log from lsn on.
func (a *actor) read(lsn uint64) []Entry {
	d := a.disk
	d.entries = slices.Clone(d.entries)
	for _, w := range a.unsynced {
		d.apply(w)
	}
	if lsn < a.retained || lsn <= d.base.LSN {
		return nil
	}
	return d.entries[lsn-1-d.base.LSN:]
}

// tell shows the current view to the named nodes.
func (s *story) tell(names ...string) {
	for _, name := range names {
		s.do(name, func(r *Replica) { r.Configure(s.view) })
	}
}

// decide changes the view. The nodes do not see the change until tell.
func (s *story) decide(change func(*View)) {
	v := s.view
	v.Members, v.InSync = slices.Clone(v.Members), slices.Clone(v.InSync)
	v.Version++
	change(&v)
	s.view = v
}

// elect makes the node the primary of the next epoch.
func (s *story) elect(name string) {
	s.decide(func(v *View) { v.Epoch, v.Primary = v.Epoch+1, s.node(name).member(v) })
}

func (a *actor) member(v *View) Member {
	i := slices.IndexFunc(v.Members, func(m Member) bool { return m.Node == a.name })
	return v.Members[i]
}

// accept applies the last proposal of a node to the view, if it is still valid.
func (s *story) accept(name string) {
	s.t.Helper()
	p := s.node(name).proposals
	if len(p) == 0 {
		s.t.Fatalf("%s has proposed nothing", name)
	}
	last := p[len(p)-1]
	if last.Epoch != s.view.Epoch || last.Version != s.view.Version {
		s.t.Fatalf("the proposal %+v comes too late for %+v", last, s.view)
	}
	s.decide(func(v *View) {
		v.InSync = last.InSync
		if last.Branch != nil {
			v.BranchEpoch = v.Epoch
		}
	})
}

// sync fsyncs the entries that the nodes have written.
func (s *story) sync(names ...string) {
	for _, name := range names {
		a := s.node(name)
		if len(a.unsynced) == 0 {
			continue
		}
		for _, w := range a.unsynced {
			a.disk.apply(w)
		}
		seq := a.unsynced[len(a.unsynced)-1].Seq
		a.unsynced = nil
		s.do(name, func(r *Replica) { r.Synced(seq) })
	}
}

// deliver delivers the current messages to the named nodes and keeps the
// others. The answers are queued, not delivered.
func (s *story) deliver(names ...string) {
	mail := s.mail
	s.mail = nil
	for _, m := range mail {
		if slices.Contains(names, m.To.Node) {
			s.do(m.To.Node, func(r *Replica) { r.Step(m) })
		} else {
			s.mail = append(s.mail, m)
		}
	}
}

// take removes all messages in flight and returns them.
func (s *story) take() []Message {
	mail := s.mail
	s.mail = nil
	return mail
}

// settle runs fsyncs and deliveries until nothing is left to do. Messages from
// and to the nodes in off are lost.
func (s *story) settle(off ...string) {
	s.t.Helper()
	var on []string
	for _, a := range s.nodes {
		if !slices.Contains(off, a.name) {
			on = append(on, a.name)
		}
	}
	for range 1000 {
		s.mail = slices.DeleteFunc(s.mail, func(m Message) bool {
			return slices.Contains(off, m.From.Node) || slices.Contains(off, m.To.Node)
		})
		busy := len(s.mail) > 0
		for _, name := range on {
			busy = busy || len(s.node(name).unsynced) > 0
		}
		if !busy {
			return
		}
		s.sync(on...)
		s.deliver(on...)
	}
	s.t.Fatal("it does not come to rest")
}

// pass advances the clock in steps shorter than a heartbeat.
func (s *story) pass(d time.Duration, off ...string) {
	s.t.Helper()
	for end := s.now + d; s.now < end; {
		s.now += 50 * time.Millisecond
		for _, a := range s.nodes {
			s.do(a.name, func(r *Replica) { r.Tick(s.now) })
		}
		s.settle(off...)
	}
}

// propose appends data on a node that must accept it.
func (s *story) propose(name, data string) {
	s.t.Helper()
	s.do(name, func(r *Replica) {
		if _, err := r.Propose([]byte(data)); err != nil {
			s.t.Fatalf("%s refuses %q: %v", name, data, err)
		}
	})
}

func (s *story) wantRole(name string, want Role) {
	s.t.Helper()
	if got, epoch := s.node(name).r.Role(); got != want {
		s.t.Fatalf("%s is %v of epoch %d, want %v", name, got, epoch, want)
	}
}

// wantCommitted checks that exactly these writes are committed on a node. It
// ignores no-ops.
func (s *story) wantCommitted(name string, want ...string) {
	s.t.Helper()
	var got []string
	for _, e := range s.node(name).committed {
		if len(e.Data) > 0 {
			got = append(got, string(e.Data))
		}
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("%s has committed %q, want %q", name, got, want)
	}
}

// log returns a node's log as "epoch:data" of each entry above its base.
func (s *story) log(name string) (log []string) {
	a := s.node(name)
	d := a.disk
	d.entries = slices.Clone(d.entries)
	for _, w := range a.unsynced {
		d.apply(w)
	}
	for _, e := range d.entries {
		log = append(log, fmt.Sprintf("%d:%s", e.Epoch, e.Data))
	}
	return log
}

func (s *story) wantLog(name string, want ...string) {
	s.t.Helper()
	if got := s.log(name); !slices.Equal(got, want) {
		s.t.Fatalf("%s has the log %q, want %q", name, got, want)
	}
}

// answers returns the answers with this status that a node has sent and that
// are still in flight.
func (s *story) answers(from string, status Status) (found []Message) {
	for _, m := range s.mail {
		if m.From.Node == from && m.Status == status && (m.Kind == AppendReply || m.Kind == ConfirmReply) {
			found = append(found, m)
		}
	}
	return found
}
