package state_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// The watermarks of all disks in a diskWorld.
const (
	reserveMark = 100
	lowMark     = 200
	ampleMark   = 300
	plenty      = 1_000_000
)

// diskWorld is a cluster with disks. Copies, reports and reclaimed space can lag behind the map.
type diskWorld struct {
	t *testing.T
	m *topology.Map
	// sizes has the size of each partition, and capacity the space for replicas on each node.
	sizes    []int64
	capacity map[string]int64
	// held has the replicas on each disk, and garbage the space of released ones.
	held    map[string]map[int]int64
	garbage map[string]int64
	// lags decides whether something is left for a later step.
	lags func() bool
	// copies counts the completed copies of each partition to each node.
	copies map[string]int
}

// newDiskWorld returns a balanced cluster with one node for each zone name, called n1, n2 and so on.
func newDiskWorld(t *testing.T, replicas int, sizes []int64, zones ...string) *diskWorld {
	t.Helper()
	w := &diskWorld{
		t: t, m: statetest.NewMap(len(sizes), replicas), sizes: sizes, lags: func() bool { return false },
		capacity: map[string]int64{}, held: map[string]map[int]int64{}, garbage: map[string]int64{}, copies: map[string]int{},
	}
	for _, zone := range zones {
		w.join(zone, plenty)
	}
	w.replan()
	w.settle()
	clear(w.copies)
	return w
}

func (w *diskWorld) apply(commands ...state.Command) { w.m = statetest.Apply(w.t, w.m, commands...) }

func (w *diskWorld) join(zone string, capacity int64) (id string) {
	id = fmt.Sprint("n", len(w.m.Nodes)+1)
	registration := statetest.Register(id, "store of "+id, 1)
	registration.Node.Zone = zone
	w.apply(registration)
	w.capacity[id] = capacity
	w.held[id] = map[int]int64{}
	w.report(id)
	return id
}

func (w *diskWorld) restart(id string) {
	registration := state.Register{Node: *w.m.Node(id)}
	registration.Node.Incarnation++
	w.apply(registration)
}

// free returns the free space of a node after it has reclaimed its garbage.
func (w *diskWorld) free(id string) int64 {
	free := w.capacity[id]
	for _, size := range w.held[id] {
		free -= size
	}
	return free
}

func (w *diskWorld) setFree(id string, free int64) {
	w.capacity[id] += free - w.free(id)
	w.report(id)
}

func (w *diskWorld) report(id string) {
	n := w.m.Node(id)
	usage := topology.DiskUsage{
		Store: n.Store, Free: max(w.free(id), 0), Steady: max(w.free(id)-w.garbage[id], 0),
		Reserve: reserveMark, Low: lowMark, Ample: ampleMark, Replicas: maps.Clone(w.held[id]),
	}
	last, reported := w.m.Disk(id)
	isKnown := reported && last.Free == usage.Free && last.Steady == usage.Steady && maps.Equal(last.Replicas, usage.Replicas)
	if n.Alive && !isKnown {
		w.apply(state.ReportDisk{Session: state.Session{Node: id, Incarnation: n.Incarnation}, Usage: usage})
	}
}

// replan does what a new leader does, and returns how many partitions have changed.
func (w *diskWorld) replan() int {
	changes, err := state.Replan(w.m, state.Placeable(w.m, state.Attendance{}))
	if err != nil {
		w.t.Fatal(err)
	}
	w.apply(state.Plan{Term: statetest.Term, Desired: changes})
	return len(changes)
}

// step runs one review of the leader, and lets the nodes follow it.
func (w *diskWorld) step() {
	w.apply(state.Plan{Term: statetest.Term, Desired: state.Divert(w.m, state.Placeable(w.m, state.Attendance{}))})
	w.apply(state.Move{Term: statetest.Term, Steps: state.NextMoves(w.m, state.Attendance{})})
	for i := range w.m.Partitions {
		w.copyReplicas(i)
		p := &w.m.Partitions[i]
		to, isMember := w.m.CurrentMember(p, topology.PlannedPrimary(p))
		if isMember && to.Node != p.Primary && p.IsInSync(to) && w.m.Present(to) && !w.m.Paused {
			w.apply(state.Transfer{TransferRequest: state.TransferRequest{Partition: i, Epoch: p.Epoch, From: p.Primary, To: to.Node}})
		}
	}
	for _, n := range w.m.Nodes {
		w.deleteReleased(n.ID)
		if !w.lags() {
			w.report(n.ID)
		}
	}
}

func (w *diskWorld) copyReplicas(i int) {
	p := w.m.Partitions[i]
	for _, c := range p.Members {
		_, isHeld := w.held[c.Node][i]
		hasRoom := w.free(c.Node)-w.garbage[c.Node]-w.sizes[i]+w.held[c.Node][i] >= reserveMark
		if !w.m.Present(c) || !p.IsInSync(c) && (!hasRoom || w.lags()) {
			continue
		}
		if !isHeld {
			w.held[c.Node][i] = w.sizes[i]
			w.copies[p.ID+" to "+c.Node]++
		}
		w.apply(state.Acknowledge{Partition: i, Member: c})
	}
}

func (w *diskWorld) deleteReleased(id string) {
	if w.garbage[id] > 0 && !w.lags() {
		w.garbage[id] = 0
	}
	for i, size := range w.held[id] {
		if _, isMember := w.m.Partitions[i].MemberOf(id); !isMember {
			delete(w.held[id], i)
			w.garbage[id] += size
		}
	}
}

// settle runs without lags until nothing changes.
func (w *diskWorld) settle() {
	w.t.Helper()
	w.lags = func() bool { return false }
	for range 200 {
		before := w.m
		w.step()
		w.step()
		if w.m == before {
			return
		}
	}
	w.t.Fatalf("the moves do not end: %+v", w.m.Moves())
}

func (w *diskWorld) plans() (plans [][]string) {
	for _, p := range w.m.Partitions {
		plans = append(plans, p.Desired)
	}
	return plans
}

func (w *diskWorld) hasPlans(want [][]string) bool {
	return slices.EqualFunc(w.plans(), want, slices.Equal)
}

func (w *diskWorld) wantSettled() {
	w.t.Helper()
	w.settle()
	if moves := w.m.Moves(); len(moves) > 0 {
		w.t.Fatalf("moves are stuck: %+v", moves)
	}
}

func (w *diskWorld) wantReplicas(id string, want int) {
	w.t.Helper()
	if got := len(w.held[id]); got != want {
		w.t.Fatalf("%s has %d replicas, want %d: the plan is %v", id, got, want, w.plans())
	}
}
