package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// fakeClock reads the time of a synctest bubble.
type fakeClock struct{ start time.Time }

func (c fakeClock) Now() time.Duration { return time.Since(c.start) }

var quiet = slog.New(slog.DiscardHandler)

// TestLeaseInequality uses two clocks with the largest allowed errors, and any
// delays in between. The node's lease must expire before the leader may depose
// it.
func TestLeaseInequality(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		lease := time.Duration(rapid.Int64Range(int64(100*time.Millisecond), int64(time.Minute)).Draw(t, "lease"))
		nodeRate := rapid.Float64Range(0.99, 1.01).Draw(t, "node's rate")
		leaderRate := rapid.Float64Range(0.99, 1.01).Draw(t, "leader's rate")
		delay := time.Duration(rapid.Int64Range(0, int64(time.Minute)).Draw(t, "delay"))
		// In true time, the node sends its request at 0. The leader records the
		// grant after the delay.
		leaseEnds := time.Duration(float64(lease) / nodeRate)
		deposed := delay + time.Duration(float64(SessionTimeout(lease))/leaderRate)
		if deposed <= leaseEnds {
			t.Fatalf("deposed at %s, the lease lasts until %s", deposed, leaseEnds)
		}
	})
}

func TestSessionTable(t *testing.T) {
	m := statetest.ThreeNodes(t)
	n1, n2, n3 := state.Session{Node: "n1", Incarnation: 1}, state.Session{Node: "n2", Incarnation: 1}, state.Session{Node: "n3", Incarnation: 1}
	wait := SessionTimeout(defaultLease)
	table := NewTable(statetest.Term, m, 10*time.Second, true)
	ended := func(now time.Duration) []state.Session {
		c, due := table.Ending(m, now)
		if due && (c.Term != statetest.Term || !c.DropCopies) {
			t.Errorf("%+v is not of this leader", c)
		}
		return c.Sessions
	}
	renew := func(s state.Session, now time.Duration) RenewResponse {
		requests := []RenewRequest{{Session: s, Applied: 5}}
		return table.Renewed(requests, nil, m, now)[0]
	}
	if resp := renew(n1, 10*time.Second+wait/2); !resp.Open || resp.Lease != defaultLease {
		t.Errorf("n1 was not renewed: %+v", resp)
	}
	for _, tt := range []struct {
		now  time.Duration
		want []state.Session
	}{
		{10*time.Second + wait/2, nil},
		{10*time.Second + wait - 1, nil},
		{10*time.Second + wait, []state.Session{n2, n3}},
		{10*time.Second + wait*3/2, []state.Session{n1, n2, n3}},
	} {
		if got := ended(tt.now); !slices.Equal(got, tt.want) {
			t.Errorf("ended at %s: %v, want %v", tt.now, got, tt.want)
		}
	}
	if got, due := NewTable(statetest.Term, m, 10*time.Second, true).Ending(m, 10*time.Second+10*wait); due {
		t.Errorf("the leader stood still, and ended %v", got.Sessions)
	}
	m = statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: []state.Session{n2}}, statetest.Register("n1", "s1", 2))
	if resp := renew(n1, time.Minute); resp.Open {
		t.Error("the session of an earlier incarnation was renewed")
	}
	if resp := renew(n2, time.Minute); resp.Open {
		t.Error("an ended session was renewed")
	}
	want := map[state.Session]time.Duration{{Node: "n1", Incarnation: 2}: time.Minute, n3: table.Granted[n3]}
	if !maps.Equal(table.Granted, want) {
		t.Errorf("the table has %v, want %v", table.Granted, want)
	}
}

// TestANodeThatReturnsWaitsForNewsOfTheOthers checks that renewals from before
// the node's request do not count. They do not show which other nodes have died
// at the same time.
func TestANodeThatReturnsWaitsForNewsOfTheOthers(t *testing.T) {
	m := statetest.ThreeNodes(t)
	table := NewTable(statetest.Term, m, 10*time.Second, true)
	again := topology.Node{ID: "n1", Store: "s1", Incarnation: 2}
	knows := func(now time.Duration, want bool, when string) {
		t.Helper()
		if got := table.KnowsOthers(m, again, now); got != want {
			t.Errorf("%s: %v", when, got)
		}
	}
	renew := func(now time.Duration, nodes ...string) {
		var requests []RenewRequest
		for _, id := range nodes {
			requests = append(requests, RenewRequest{Session: state.Session{Node: id, Incarnation: 1}})
		}
		table.Renewed(requests, nil, m, now)
	}
	renew(10200*time.Millisecond, "n2", "n3")
	knows(10300*time.Millisecond, false, "heard before it asked")
	renew(10400*time.Millisecond, "n2")
	knows(10450*time.Millisecond, false, "one heard since")
	renew(10500*time.Millisecond, "n3")
	knows(10550*time.Millisecond, true, "both heard since")
	m = statetest.Lose(m, t, "n1")
	again.Incarnation = 3
	knows(10600*time.Millisecond, true, "its return ends no session")
}

func TestTheLeaderLooksWhenASessionCanExpire(t *testing.T) {
	table := NewTable(statetest.Term, statetest.ThreeNodes(t), 10*time.Second, false)
	for _, tt := range []struct{ now, want time.Duration }{
		{10 * time.Second, table.Wait / 8},
		{10*time.Second + table.Wait - 3*time.Millisecond, 3 * time.Millisecond},
		{time.Minute, 0},
	} {
		if got := table.NextCheck(tt.now); got != tt.want {
			t.Errorf("at %s it looks in %s, want %s", tt.now, got, tt.want)
		}
	}
}

func TestLocalSession(t *testing.T) {
	unknown := fmt.Errorf("%w: broken connection", fault.ErrUnknown)
	local := NewLocalSession("n1", 4)
	register := func(verdict state.Result, err error, open bool, incarnation uint64) {
		t.Helper()
		local.Registered(verdict, err)
		if local.Open != open || local.Session != (state.Session{Node: "n1", Incarnation: incarnation}) {
			t.Errorf("open is %v, session %v; want %v and %d", local.Open, local.Session, open, incarnation)
		}
	}
	register(state.Result{}, unknown, false, 5)
	register(state.Result{}, fault.ErrNoLeader, false, 5)
	register(state.Result{Incarnation: 8}, fault.ErrStaleIncarnation, false, 9)
	register(state.Result{Incarnation: 2}, fault.ErrStaleIncarnation, false, 10)
	register(state.Result{Incarnation: 10}, nil, true, 10)
	local.Renewed(time.Minute, RenewResponse{Open: true, Lease: time.Second, LeaderVersion: 7})
	want := Lease{
		Session: state.Session{Node: "n1", Incarnation: 10},
		Until:   time.Minute + time.Second,
		Read:    ReadLease{MapVersion: 7, Until: time.Minute + 750*time.Millisecond},
	}
	if local.Lease != want || !local.Open {
		t.Errorf("lease %+v, want %+v", local.Lease, want)
	}
	local.Renewed(2*time.Minute, RenewResponse{Lease: time.Second})
	if local.Open || local.Session.Incarnation != 11 || local.Lease.Until != time.Minute+time.Second {
		t.Errorf("after the session was ended: %+v", local)
	}
}

func TestLeaseCountsInItsSessionOnly(t *testing.T) {
	m := statetest.ThreeNodes(t)
	for name, tt := range map[string]struct {
		lease Lease
		m     *topology.Map
		now   time.Duration
		want  bool
	}{
		"holds":           {Lease{Session: state.Session{Node: "n1", Incarnation: 1}, Until: time.Second}, m, time.Second - 1, true},
		"has run out":     {Lease{Session: state.Session{Node: "n1", Incarnation: 1}, Until: time.Second}, m, time.Second, false},
		"later session":   {Lease{Session: state.Session{Node: "n1", Incarnation: 2}, Until: time.Second}, m, 0, false},
		"earlier session": {Lease{Session: state.Session{Node: "n1", Incarnation: 0}, Until: time.Second}, m, 0, false},
		"ended":           {Lease{Session: state.Session{Node: "n1", Incarnation: 1}, Until: time.Second}, statetest.Lose(m, t, "n1"), 0, false},
		"never granted":   {Lease{}, m, 0, false},
		"no map":          {Lease{Session: state.Session{Node: "n1", Incarnation: 1}, Until: time.Second}, nil, 0, false},
	} {
		if got := tt.lease.HoldsIn(tt.m, tt.now); got != tt.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// sessionManagerFixture is a Manager on a state machine without Raft.
type sessionManagerFixture struct {
	*Manager
	ended []state.Session
	times []time.Duration
	// granted contains the last grant of each session.
	granted map[state.Session]time.Duration
}

func newSessionManagerFixture(t *testing.T) *sessionManagerFixture {
	f := &sessionManagerFixture{granted: make(map[state.Session]time.Duration)}
	machine := &state.Machine{Published: func(*topology.Map, *topology.Map) {}}
	machine.Set(statetest.ThreeNodes(t))
	clock := fakeClock{time.Now()}
	f.Manager = &Manager{Term: statetest.Term, clock: clock, state: machine, log: quiet, renewals: make(chan renewal), done: make(chan struct{})}
	f.Confirm = func(context.Context) error { return nil }
	f.apply = func(_ context.Context, c state.Command) (state.Result, error) {
		if c, ok := c.(state.EndSession); ok {
			f.ended, f.times = append(f.ended, c.Sessions...), append(f.times, clock.Now())
		}
		return statetest.ApplyTo(machine, c)
	}
	return f
}

// renewFor renews the sessions every quarter of a second.
func (f *sessionManagerFixture) renewFor(t *testing.T, d time.Duration, sessions ...state.Session) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		for _, s := range sessions {
			resp, err := f.Renew(t.Context(), RenewRequest{Session: s, Applied: 3})
			if err != nil || !resp.Open || resp.Lease != defaultLease {
				t.Fatalf("renewal of %v: %+v, %v", s, resp, err)
			}
			f.granted[s] = f.clock.Now()
		}
	}
}

func TestSessionManagerEndsOnlySilentSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionManagerFixture(t)
		ctx, cancel := context.WithCancel(t.Context())
		go f.Run(ctx)
		n1, n2, n3 := state.Session{Node: "n1", Incarnation: 1}, state.Session{Node: "n2", Incarnation: 1}, state.Session{Node: "n3", Incarnation: 1}
		f.renewFor(t, 5*time.Second, n1, n2, n3)
		f.renewFor(t, 5*time.Second, n1, n2)
		if !slices.Equal(f.ended, []state.Session{n3}) {
			t.Fatalf("ended %v, want only n3", f.ended)
		}
		lastGrant, wait := f.granted[n3], SessionTimeout(defaultLease)
		if at := f.times[0]; at < lastGrant+wait || at > lastGrant+wait+wait/8 {
			t.Errorf("ended at %s, the last grant was at %s and W is %s", at, lastGrant, wait)
		}
		if got := f.AppliedIndex(n1); got != 3 {
			t.Errorf("applied index of n1 is %d", got)
		}
		resp, err := f.Renew(t.Context(), RenewRequest{Session: n3})
		if err != nil || resp.Open {
			t.Errorf("an ended session was renewed: %+v, %v", resp, err)
		}
		cancel()
		<-f.done
		if _, err := f.Renew(t.Context(), RenewRequest{Session: n1}); !errors.Is(err, fault.ErrNoLeader) {
			t.Errorf("renewal after the term: %v", err)
		}
	})
}

func TestSessionManagerKnowsWhoIsPresentWhenItHasHeardAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionManagerFixture(t)
		f.dropCopies = true
		if f.KnowsOthers(f.state.Map(), topology.Node{ID: "n1", Incarnation: 2}) {
			t.Error("knows who is present before it has begun")
		}
		ctx, cancel := context.WithCancel(t.Context())
		go f.Run(ctx)
		synctest.Wait()
		f.renewFor(t, 500*time.Millisecond, state.Session{Node: "n2", Incarnation: 1})
		if f.KnowsOthers(f.state.Map(), topology.Node{ID: "n1", Incarnation: 2}) {
			t.Error("n3 was not heard, and n1 must wait")
		}
		f.renewFor(t, time.Second, state.Session{Node: "n2", Incarnation: 1})
		if !f.KnowsOthers(f.state.Map(), topology.Node{ID: "n1", Incarnation: 2}) || f.state.Map().Node("n3").Alive {
			t.Error("n3 has been given up, and n1 need not wait")
		}
		if p := f.state.Map().Partitions[0]; len(p.InSync) != 1 || p.InSync[0].Node != "n2" {
			t.Errorf("only n2 is left: %+v", p)
		}
		cancel()
		<-f.done
	})
}

func TestSessionManagerThatStoodStillEndsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionManagerFixture(t)
		var stalls atomic.Bool
		f.Confirm = func(context.Context) error {
			if stalls.Swap(false) {
				time.Sleep(10 * time.Second)
			}
			return nil
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go f.Run(ctx)
		sessions := []state.Session{{Node: "n1", Incarnation: 1}, {Node: "n2", Incarnation: 1}, {Node: "n3", Incarnation: 1}}
		f.renewFor(t, time.Second, sessions...)
		stalls.Store(true)
		f.renewFor(t, 12*time.Second, sessions...)
		if len(f.ended) != 0 {
			t.Fatalf("ended %v", f.ended)
		}
		cancel()
		<-f.done
	})
}

// sessionFixture is a session whose leader is a state machine without Raft.
type sessionFixture struct {
	*Client
	state   *state.Machine
	refused chan error
}

func newSessionFixture(t *testing.T) *sessionFixture {
	dir, err := datadir.Open(t.TempDir(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	f := &sessionFixture{state: &state.Machine{Published: func(*topology.Map, *topology.Map) {}}, refused: make(chan error, 1)}
	f.state.Set(statetest.NewMap(1, 3))
	f.Client = &Client{
		Self: func() topology.Node {
			return topology.Node{ID: "n1", Store: dir.Identity().Store, RaftAddr: "n1:1", Protocol: protocol.Latest}
		},
		Dir:   dir,
		State: f.state,
		Clock: fakeClock{time.Now()},
		Log:   quiet,
		Propose: func(_ context.Context, c state.Command) (state.Result, error) {
			return statetest.ApplyTo(f.state, c)
		},
		Renew: func(_ context.Context, req RenewRequest) (RenewResponse, error) {
			return RenewResponse{Open: req.Session.OpenIn(f.state.Map()), Lease: defaultLease, Again: defaultLease / RenewalsPerLease}, nil
		},
		Applied:  func() uint64 { return 1 },
		AwaitMap: func(context.Context) {},
		Changed:  func() {},
	}
	return f
}

func (f *sessionFixture) holds() bool { return f.HoldsIn(f.state.Map()) }

func (f *sessionFixture) start(t *testing.T) {
	f.Start(t.Context(), func(err error) { f.refused <- err })
	synctest.Wait()
}

func TestSessionHoldsItsLeaseOnlyWhileRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionFixture(t)
		if f.holds() {
			t.Error("holds a lease before the start")
		}
		f.start(t)
		for range 40 {
			time.Sleep(100 * time.Millisecond)
			if !f.holds() {
				t.Fatal("lost the lease although it was renewed")
			}
		}
		renew := f.Renew
		var silent atomic.Bool
		silent.Store(true)
		if err := f.Stop(t.Context()); err != nil {
			t.Error(err)
		}
		f.Renew = func(ctx context.Context, req RenewRequest) (RenewResponse, error) {
			if silent.Load() {
				return RenewResponse{}, fault.ErrNoLeader
			}
			return renew(ctx, req)
		}
		f.start(t)
		time.Sleep(defaultLease)
		if f.holds() {
			t.Error("holds a lease that was not renewed")
		}
		silent.Store(false)
		time.Sleep(defaultLease)
		if !f.holds() {
			t.Error("did not get a lease again")
		}
		if err := f.Stop(t.Context()); err != nil {
			t.Error(err)
		}
		if f.holds() {
			t.Error("holds a lease after the stop")
		}
	})
}

func TestASlowRenewalCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionFixture(t)
		renew := f.Renew
		f.Renew = func(ctx context.Context, req RenewRequest) (RenewResponse, error) {
			_ = sleep.For(ctx, defaultLease*8/10)
			if err := ctx.Err(); err != nil {
				return RenewResponse{}, err
			}
			return renew(ctx, req)
		}
		f.start(t)
		time.Sleep(defaultLease * 9 / 10)
		if !f.holds() {
			t.Error("a renewal was given up before its lease had run out")
		}
		if err := f.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestLeaseWaitsForTheMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionFixture(t)
		behind := f.state.Map()
		leader := &state.Machine{Published: func(*topology.Map, *topology.Map) {}}
		leader.Set(behind)
		f.Propose = func(_ context.Context, c state.Command) (state.Result, error) { return statetest.ApplyTo(leader, c) }
		f.Renew = func(_ context.Context, req RenewRequest) (RenewResponse, error) {
			return RenewResponse{Open: req.Session.OpenIn(leader.Map()), Lease: defaultLease, Again: defaultLease / RenewalsPerLease}, nil
		}
		f.start(t)
		if f.Lease.Load() == nil || f.holds() {
			t.Fatal("a lease must not count before the map shows its session")
		}
		f.state.Set(leader.Map())
		if !f.holds() {
			t.Fatal("the lease does not count although the map shows its session")
		}
		if err := f.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestEndedSessionIsFollowedByANewIncarnation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionFixture(t)
		f.start(t)
		first := f.Incarnation.Load()
		if _, err := statetest.ApplyTo(f.state, state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: first}}}); err != nil {
			t.Fatal(err)
		}
		if f.holds() {
			t.Error("holds the lease of an ended session")
		}
		time.Sleep(defaultLease)
		if got := f.Incarnation.Load(); got != first+1 || !f.holds() {
			t.Errorf("incarnation %d, lease %v; want %d and true", got, f.holds(), first+1)
		}
		if got := f.Dir.Identity().Incarnation; got != first+1 {
			t.Errorf("incarnation %d is on disk", got)
		}
		if err := f.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestSessionSurvivesALostCounter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionFixture(t)
		old := f.Self()
		old.Incarnation = 41
		if _, err := statetest.ApplyTo(f.state, state.Register{Node: old}); err != nil {
			t.Fatal(err)
		}
		f.start(t)
		if got := f.Incarnation.Load(); got != 42 || !f.holds() {
			t.Errorf("incarnation %d, lease %v; want 42 and true", got, f.holds())
		}
		if err := f.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestSessionGivesUpAnIDThatIsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionFixture(t)
		if _, err := statetest.ApplyTo(f.state, statetest.Register("n1", "another disk", 1)); err != nil {
			t.Fatal(err)
		}
		f.start(t)
		select {
		case err := <-f.refused:
			t.Fatalf("gave up at once: %v", err)
		default:
		}
		time.Sleep(2 * conflictGrace(defaultLease))
		if err := <-f.refused; !errors.Is(err, fault.ErrJoinRefused) {
			t.Errorf("got %v", err)
		}
		if err := f.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestBeatsMeet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		interval := time.Duration(rapid.Int64Range(int64(100*time.Millisecond/RenewalsPerLease), int64(time.Minute)).Draw(t, "interval"))
		now := time.Duration(rapid.Int64Range(0, int64(1000*time.Hour)).Draw(t, "now"))
		next := nextRenewal(now, interval)
		if (now+next)%interval != 0 || next < interval/2 || next >= interval/2+interval {
			t.Fatalf("at %s, with an interval of %s, again in %s", now, interval, next)
		}
	})
}

// TestEndedProcessKeepsTheLastCopies ends the session of n1 right after n2 has died. The
// leader does not know about n2 yet, and must not drop the copies of n1 in its favour.
func TestEndedProcessKeepsTheLastCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSessionManagerFixture(t)
		f.dropCopies = true
		ctx, cancel := context.WithCancel(t.Context())
		go f.Run(ctx)
		synctest.Wait()
		n1, n2 := state.Session{Node: "n1", Incarnation: 1}, state.Session{Node: "n2", Incarnation: 1}
		f.renewFor(t, 3*time.Second, n1, n2) // n3 is down
		f.renewFor(t, 300*time.Millisecond, n1)
		for f.EndProcess(t.Context(), "n1", "") != nil {
			time.Sleep(5 * time.Millisecond)
		}
		if p := f.state.Map().Partitions[0]; len(p.InSync) != 1 || p.InSync[0].Node != "n1" {
			t.Errorf("the in-sync copies are %+v, want that of n1", p.InSync)
		}
		cancel()
		<-f.done
	})
}
