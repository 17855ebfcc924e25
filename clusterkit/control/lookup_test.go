package control

import (
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/handover"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// TestIsPrimaryJudgesOneMapByOneLease repeatedly ends the session and the role of a
// node and opens another session, while another goroutine calls IsPrimary. The lease of
// the later session must not count for the map of the earlier one.
func TestIsPrimaryJudgesOneMapByOneLease(t *testing.T) {
	need.FullSpeed(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // the goroutines must run side by side
	primary := statetest.Apply(t, statetest.NewMap(1, 3),
		statetest.Register("n1", "s1", 1), statetest.Register("n2", "s2", 1),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2"}}}})
	deposed := statetest.Apply(t, primary,
		state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}},
		statetest.Register("n1", "s1", 2))
	machine := &state.Machine{}
	s := &lease.Client{State: machine, Clock: lease.SystemClock{}}
	ck := kitOf(machine, s)
	valid := s.Clock.Now() + time.Hour
	first, over, second := &lease.Lease{Session: state.Session{Node: "n1", Incarnation: 1}, Until: valid}, &lease.Lease{Session: state.Session{Node: "n1", Incarnation: 1}, Until: 0}, &lease.Lease{Session: state.Session{Node: "n1", Incarnation: 2}, Until: valid}

	machine.Set(primary)
	s.Lease.Store(first)
	p := &primary.Partitions[0]
	if !ck.IsPrimary(p) {
		t.Fatal("not the primary while the lease holds")
	}
	// deposals is odd while the node cannot be the primary.
	var deposals, asked atomic.Uint64
	done := make(chan struct{})
	awaitQuestions := func() {
		for end := asked.Load() + 2; asked.Load() < end; {
			runtime.Gosched()
		}
	}
	go func() {
		defer close(done)
		for range 20_000 {
			s.Lease.Store(over)
			deposals.Add(1)
			awaitQuestions()
			machine.Set(deposed)
			s.Lease.Store(second)
			awaitQuestions()
			deposals.Add(1)
			s.Lease.Store(nil)
			machine.Set(primary)
			s.Lease.Store(first)
		}
	}()
	for {
		select {
		case <-done:
			return
		default:
		}
		before := deposals.Load()
		claimed := ck.IsPrimary(p)
		if claimed && before%2 == 1 && deposals.Load() == before {
			t.Error("the primary by the map of one session and the lease of another")
		}
		asked.Add(1)
	}
}

func TestGetPartitionByID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := aloneOptions(t)
		o.Config = &topology.Config{PartitionCount: 4}
		ck := startReady(t, o)
		if p, err := ck.GetPartitionByID("partition-3"); err != nil || p.Index != 3 {
			t.Errorf("partition-3: %+v, %v", p, err)
		}
		if _, err := ck.GetPartitionByID("partition-4"); !errors.Is(err, fault.ErrNoPartition) {
			t.Errorf("partition-4: %v", err)
		}
		if err := ck.Stop(); err != nil {
			t.Fatal(err)
		}
		if _, err := ck.GetPartitionByID("partition-3"); !errors.Is(err, fault.ErrNotReady) {
			t.Errorf("after the stop: %v", err)
		}
	})
}

// leasedKit returns a node with this map, in which n1 has the lease of its
// first session.
func leasedKit(m *topology.Map) *Plane {
	s := &lease.Client{Clock: lease.SystemClock{}}
	s.Lease.Store(&lease.Lease{Session: state.Session{Node: "n1", Incarnation: 1}, Until: s.Clock.Now() + time.Hour})
	ck := kitOf(&state.Machine{}, s)
	ck.node.State.Set(m)
	return ck
}

func BenchmarkGetPartition(b *testing.B) {
	for _, hash := range []string{topology.HashXX64, topology.HashCRC16Slots} {
		b.Run(hash, func(b *testing.B) {
			m := statetest.Apply(b, statetest.NewMap(256, 3), statetest.Register("n1", "s1", 1))
			m.Config.Hash = hash
			ck := leasedKit(m)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := ck.GetPartition("user:1234567890"); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestGetPartitionDoesNotAllocate(t *testing.T) {
	ck := leasedKit(nil)
	if _, err := ck.GetPartition("a"); !errors.Is(err, fault.ErrNotReady) {
		t.Errorf("before the first map: %v", err)
	}
	ck.node.State.Set(statetest.NewMap(16, 3))
	if _, err := ck.GetPartition("a"); !errors.Is(err, fault.ErrNotReady) {
		t.Errorf("without a session: %v", err)
	}
	ck.node.State.Set(statetest.Apply(t, statetest.NewMap(16, 3), statetest.Register("n1", "s1", 1)))
	key := []byte("user:{123}:x")
	allocations := testing.AllocsPerRun(100, func() {
		p, err := ck.GetPartition("user:{123}:x")
		if i, indexErr := ck.PartitionIndex(key); err != nil || indexErr != nil || i != p.Index {
			t.Fatal("the two lookups differ")
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func BenchmarkHoldsLease(b *testing.B) {
	machine := &state.Machine{}
	machine.Set(statetest.ThreeNodes(b))
	s := &lease.Client{State: machine, Clock: lease.SystemClock{}}
	s.Lease.Store(&lease.Lease{Session: state.Session{Node: "n2", Incarnation: 1}, Until: s.Clock.Now() + time.Hour})
	ck := kitOf(machine, s)
	b.ReportAllocs()
	for b.Loop() {
		if !ck.HoldsLease() {
			b.Fatal("no lease")
		}
	}
}

// kitOf returns the node n1, with only the parts that a lookup needs.
func kitOf(machine *state.Machine, session *lease.Client) *Plane {
	node := &local.Node{ID: "n1", StoreID: "s1", State: machine, Session: session, Life: local.NewLifecycle()}
	return &Plane{opts: settings{Options: Options{NodeID: "n1"}}, node: node, life: node.Life, handover: &handover.Handover{}}
}
