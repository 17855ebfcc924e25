package storetest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

var errLost = errors.New("the compare-and-set has failed")

// Control is an in-memory control plane. It has one map, which changes by
// compare-and-set.
type Control struct {
	// Network connects the nodes. The host name of a node is its ID.
	Network *memnet.Network
	clocks  clocks

	mu      sync.Mutex
	m       *clusterkit.Map
	changed chan struct{}
	// If KeepInSync is set, silent members stay in the in-sync sets. So writes
	// wait for them.
	KeepInSync atomic.Bool
}

// NewControl returns a control plane in which every node has a copy of each
// partition. The nodes are primaries in turn.
func NewControl(t testing.TB, partitions int, ids ...string) *Control {
	c := &Control{Network: memnet.ForTest(t), clocks: clocks{boot: time.Now()}, changed: make(chan struct{})}
	m := &clusterkit.Map{
		Version: 1, ClusterUUID: "5d7e1c1e", Protocol: protocol.Latest,
		Config: clusterkit.Config{PartitionCount: partitions, ReplicationFactor: len(ids), MinInSync: min(2, len(ids)), Hash: clusterkit.HashCRC16Slots},
	}
	for _, id := range ids {
		m.Nodes = append(m.Nodes, clusterkit.Node{ID: id, Store: "disk-" + id, Alive: true})
	}
	slices.SortFunc(m.Nodes, func(a, b clusterkit.Node) int { return strings.Compare(a.ID, b.ID) })
	for i := range partitions {
		p := clusterkit.Partition{ID: "partition-" + string(rune('0'+i)), Index: i, Epoch: 1, Version: 1, Primary: ids[i%len(ids)]}
		for _, id := range ids {
			p.Members = append(p.Members, MemberOn(id, 1))
		}
		p.InSync = p.Members
		m.Partitions = append(m.Partitions, p)
	}
	c.m = m
	return c
}

// MemberOn returns the member for a copy on a node.
func MemberOn(id string, incarnation uint64) clusterkit.Member {
	return clusterkit.Member{Node: id, Store: "disk-" + id, Incarnation: incarnation}
}

// Current returns the map, and a channel that is closed when it changes.
func (c *Control) Current() (*clusterkit.Map, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.m, c.changed
}

// change publishes the next map, unless f reports an error.
func (c *Control) change(f func(*clusterkit.Map) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := *c.m
	next.Version++
	next.Nodes = slices.Clone(c.m.Nodes)
	next.Partitions = slices.Clone(c.m.Partitions)
	if err := f(&next); err != nil {
		return err
	}
	c.m = &next
	close(c.changed)
	c.changed = make(chan struct{})
	return nil
}

// Update changes the map. f cannot fail.
func (c *Control) Update(f func(*clusterkit.Map)) {
	_ = c.change(func(m *clusterkit.Map) error {
		f(m)
		return nil
	})
}

// UpdatePartitions changes every partition for which f returns true.
func (c *Control) UpdatePartitions(f func(*clusterkit.Partition) bool) {
	c.Update(func(m *clusterkit.Map) {
		for i := range m.Partitions {
			if f(&m.Partitions[i]) {
				m.Partitions[i].Version++
			}
		}
	})
}

// OpenSession opens a session for a node at addr. A primary that has restarted leads a
// new epoch.
func (c *Control) OpenSession(id, addr string, incarnation uint64) {
	c.Update(func(m *clusterkit.Map) {
		n := m.Node(id)
		restarted := n.Incarnation != 0
		n.IP, n.Alive, n.Incarnation = addr, true, incarnation
		for i := range m.Partitions {
			if p := &m.Partitions[i]; restarted && p.Primary == id {
				p.Epoch, p.Version = p.Epoch+1, p.Version+1
			}
		}
	})
}

// Depose ends a node's session and elects other primaries for its partitions.
func (c *Control) Depose(id string) {
	c.Update(func(m *clusterkit.Map) {
		m.Node(id).Alive = false
		for i := range m.Partitions {
			p := &m.Partitions[i]
			if p.Primary != id {
				continue
			}
			for _, member := range p.InSync {
				if m.Present(member) {
					p.Primary, p.Epoch, p.Version = member.Node, p.Epoch+1, p.Version+1
					break
				}
			}
		}
	})
}

// Elect makes node id the primary of every partition, in a new epoch. Only an
// in-sync member can lead, so Elect waits until the node is in sync.
func (c *Control) Elect(t testing.TB, id string) {
	t.Helper()
	c.WaitFor(t, id+" is elected", func(*clusterkit.Map) bool {
		err := c.change(func(m *clusterkit.Map) error {
			for i := range m.Partitions {
				p := &m.Partitions[i]
				if !slices.ContainsFunc(p.InSync, func(c clusterkit.Member) bool { return c.Node == id }) {
					return errLost
				}
				p.Primary, p.Epoch, p.Version = id, p.Epoch+1, p.Version+1
			}
			return nil
		})
		return err == nil
	})
}

// Handle connects one node to the control plane. It implements [core.Cluster].
type Handle struct {
	*Control
	monitor      *degraded.Monitor // no node becomes degraded, because nothing advances the monitor
	id           string
	Session      atomic.Uint64                  // the incarnation of the process
	LeaseExpired atomic.Bool                    // the lease has expired
	ReadsLeased  atomic.Bool                    // the node has a read lease
	HasRun       bool                           // the node has been in the cluster before its start
	Frozen       atomic.Pointer[clusterkit.Map] // if set, the node sees no later map
	Past         []*clusterkit.Map              // shown before the current one
	hooks        hooks
	// killed is set from the end of a process until the next start.
	killed atomic.Bool
}

// change refuses the changes that a killed process proposes while it closes.
func (h *Handle) change(f func(*clusterkit.Map) error) error {
	if h.killed.Load() {
		return errLost
	}
	return h.Control.change(f)
}

// Handle returns a new connection for a node.
func (c *Control) Handle(id string) *Handle {
	return &Handle{Control: c, monitor: degraded.NewMonitor(id), id: id}
}

// Map returns the map that the node knows.
func (h *Handle) Map() *clusterkit.Map {
	if m := h.Frozen.Load(); m != nil {
		return m
	}
	m, _ := h.Current()
	return m
}

// Watch sends the past maps, and then the latest one after each change.
func (h *Handle) Watch(ctx context.Context) <-chan *clusterkit.Map {
	maps := make(chan *clusterkit.Map)
	go func() {
		defer close(maps)
		for _, m := range h.Past {
			select {
			case maps <- m:
			case <-ctx.Done():
				return
			}
		}
		for {
			m, changed := h.Current()
			if h.Frozen.Load() == nil {
				select {
				case maps <- m:
				case <-ctx.Done():
					return
				}
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}()
	return maps
}

// PartitionIndex returns the partition of a key.
func (h *Handle) PartitionIndex(key []byte) (int, error) {
	m, _ := h.Current()
	return clusterkit.Slot(string(key)) * len(m.Partitions) / clusterkit.MaxPartitions, nil
}

// Self returns the node with its current session.
func (h *Handle) Self() clusterkit.Node {
	return clusterkit.Node{ID: h.id, Store: "disk-" + h.id, Incarnation: h.Session.Load()}
}

// HoldsLease is true unless the test has set LeaseExpired.
func (h *Handle) HoldsLease() bool { return !h.LeaseExpired.Load() }

// LeasedMap returns the map if the test has set ReadsLeased. This control plane has no departures, so
// only a test that keeps the in-sync sets may do that.
func (h *Handle) LeasedMap() *clusterkit.Map {
	if !h.ReadsLeased.Load() || !h.HoldsLease() {
		return nil
	}
	return h.Map()
}

// Returning is false unless the test has set HasRun. Most tests start nodes with empty disks in a
// cluster that exists.
func (h *Handle) Returning() bool { return h.HasRun }

// ClusterWarnings returns none.
func (*Handle) ClusterWarnings() []string { return nil }

// CheckMajority always succeeds.
func (*Handle) CheckMajority() error { return nil }

// Done returns a channel that is never closed, because this control plane ends no node.
func (*Handle) Done() <-chan struct{} { return nil }

// Err returns nil: see [Handle.Done].
func (*Handle) Err() error { return nil }

// ReportDiskUsage does nothing, because tests place the replicas themselves.
func (*Handle) ReportDiskUsage(context.Context, topology.DiskUsage) error { return nil }

// ProposeInSync changes an in-sync set by compare-and-set.
func (h *Handle) ProposeInSync(_ context.Context, change control.InSyncChange) error {
	return h.change(func(m *clusterkit.Map) error {
		p := &m.Partitions[change.Partition]
		if p.Epoch != change.Epoch || p.Version != change.Version || h.KeepInSync.Load() && len(change.InSync) < len(p.InSync) {
			return errLost
		}
		p.InSync, p.Version = change.InSync, p.Version+1
		if change.Branch != nil {
			recordBranch(p, *change.Branch)
		}
		return nil
	})
}

// recordBranch adds a branch, and assigns the members again that were not compared.
func recordBranch(p *clusterkit.Partition, branch clusterkit.Branch) {
	branch.Epoch = p.Epoch
	branch.Version = p.Version
	p.Branches = append(slices.Clone(p.Branches), branch)
	p.Members = slices.Clone(p.Members)
	for i, member := range p.Members {
		if !slices.Contains(branch.Compared, member) {
			p.Members[i].Incarnation = p.Version
		}
	}
}

// Transfer makes another in-sync member the primary.
func (h *Handle) Transfer(_ context.Context, t clusterkit.TransferRequest) error {
	return h.change(func(m *clusterkit.Map) error {
		p := &m.Partitions[t.Partition]
		if p.Epoch != t.Epoch || p.Primary != t.From {
			return errLost
		}
		// A node that has not started yet cannot lead.
		candidates := slices.DeleteFunc(slices.Clone(p.InSync), func(c clusterkit.Member) bool {
			return !m.Present(c) || m.Node(c.Node).Incarnation == 0
		})
		if len(candidates) == 0 {
			return errLost
		}
		// If the target is no candidate, another member leads.
		to := max(0, slices.IndexFunc(candidates, func(c clusterkit.Member) bool { return c.Node == t.To }))
		p.Primary, p.Epoch, p.Version = candidates[to].Node, p.Epoch+1, p.Version+1
		return nil
	})
}

// RebuildReplica assigns a copy again, if another one is in sync.
func (h *Handle) RebuildReplica(_ context.Context, req control.RebuildReplicaRequest) error {
	return h.change(func(m *clusterkit.Map) error {
		p := &m.Partitions[req.Partition]
		others := slices.DeleteFunc(slices.Clone(p.InSync), func(c clusterkit.Member) bool { return c == req.Member || !m.Present(c) })
		if p.Epoch != req.Epoch || !slices.Contains(p.Members, req.Member) || len(others) == 0 {
			return errLost
		}
		p.Version++
		p.Members = slices.Clone(p.Members)
		p.Members[slices.Index(p.Members, req.Member)].Incarnation = p.Version
		p.InSync = slices.DeleteFunc(slices.Clone(p.InSync), func(c clusterkit.Member) bool { return c == req.Member })
		if p.Primary == req.Member.Node {
			p.Primary, p.Epoch = others[0].Node, p.Epoch+1
		}
		return nil
	})
}

// SetMetadata sets an entry of the map's metadata.
func (h *Handle) SetMetadata(_ context.Context, key, value string) error {
	return h.change(func(m *clusterkit.Map) error {
		m.Metadata = maps.Clone(m.Metadata)
		if m.Metadata == nil {
			m.Metadata = map[string]string{}
		}
		m.Metadata[key] = value
		return nil
	})
}

// DeleteMetadata removes an entry of the map's metadata.
func (h *Handle) DeleteMetadata(_ context.Context, key string) error {
	return h.change(func(m *clusterkit.Map) error {
		m.Metadata = maps.Clone(m.Metadata)
		delete(m.Metadata, key)
		return nil
	})
}

// Monitor returns the monitor of the node.
func (h *Handle) Monitor() *degraded.Monitor { return h.monitor }
