package virtual

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

const joinToken = "the token of a campaign"

// fleet has the nodes of a campaign. Each runs the store with a [bank] of objects.
type fleet struct {
	cluster *kvtest.Cluster
	shape   shape
	logs    *logs
	// login is that of the clients' user. It is empty unless the cluster is secure.
	login identity.Login
	// members are the nodes that belong to the cluster, and retired those that have left it.
	members, retired []string

	mu sync.Mutex
	// processes has the latest start of each node.
	processes map[string]*process
	// nextStart changes the options of a node, once.
	nextStart map[string]func(*clusterkit.Options)
}

// process is one start of a node.
type process struct {
	log   *processLog
	store *kvstore.Store
	bank  *bank
	// foreign is set if the process belongs to another cluster. Clients then avoid it.
	foreign bool
}

func newFleet(t *testing.T, s shape, story *story) *fleet {
	t.Helper()
	f := &fleet{
		shape:     s,
		logs:      story.logs,
		processes: map[string]*process{},
		nextStart: map[string]func(*clusterkit.Options){},
	}
	f.cluster = kvtest.New(t, kvtest.Config{
		Nodes:   s.nodes,
		Cluster: clusterkit.Config{PartitionCount: s.partitions, ReplicationFactor: s.copies, MinInSync: s.minInSync},
		Zones:   s.zones,
		Open:    f.open,
		Timeout: healthyWithin,
	})
	t.Cleanup(func() {
		if story.failed() || t.Failed() {
			story.tell("the cluster at the end:\n%s", f.cluster.Describe())
		}
		f.mute(f.cluster.IDs()...)
	})
	f.members = f.cluster.IDs()
	if s.backoff {
		f.cluster.UseTCPBackoff()
	}
	f.restoreLinksAndDisks()
	if s.secure {
		f.login = f.createUser(t, api.User{Name: "campaign"})
	}
	return f
}

// open opens the store of a node, before each of its starts.
func (f *fleet) open(control clusterkit.Options, o kvstore.Options) (_ *kvstore.Store, err error) {
	id := control.NodeID
	p := &process{log: f.logs.open(id), bank: newBank()}
	control.Logger = p.log.logger()
	control.ReReplicationDelay = f.shape.reReplicationDelay()
	if f.shape.secure {
		control.Token = joinToken
	}
	if f.shape.slowCopies {
		o.Migration = kvstore.Migration{BytesPerSecond: migration.MinBytesPerSecond, Copies: 1}
	}
	if f.shape.shortWAL {
		o.LogRetainBytes = 1
	}
	if change := f.nextStart[id]; change != nil {
		delete(f.nextStart, id)
		change(&control)
		p.foreign = control.Bootstrap
	}
	if p.foreign {
		p.log.killed.Store(true)
	}
	p.store, err = p.bank.app.Open(control, o)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.processes[id] = p
	f.processes[control.NodeID] = p // a foreign process has its own ID
	return p.store, nil
}

func (f *fleet) process(id string) *process {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.processes[id]
}

// anyProcess returns a running process of the cluster, or nil. It may be called concurrently.
func (f *fleet) anyProcess(rng *rand.Rand) *process {
	nodes := f.cluster.Nodes()
	if len(nodes) == 0 {
		return nil
	}
	p := f.process(oneOf(rng, nodes...).GetMyNodeID())
	if p.foreign {
		return nil
	}
	return p
}

// running returns the members that have a process.
func (f *fleet) running() []string {
	return slices.DeleteFunc(slices.Clone(f.members), func(id string) bool { return f.cluster.Node(id) == nil })
}

// allIDs returns every ID that a node of the campaign may have.
func (f *fleet) allIDs() []string {
	ids := make([]string, f.shape.capacity())
	for i := range ids {
		ids[i] = fmt.Sprint("node-", i+1)
	}
	return ids
}

// dial connects a client. It reaches no other cluster, because clients trust their endpoints.
func (f *fleet) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := f.cluster.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	id, _, _ := net.SplitHostPort(address)
	if f.process(id).foreign {
		_ = conn.Close()
		return nil, &net.OpError{Op: "dial", Net: network, Err: errors.New("another cluster has this address")}
	}
	return conn, nil
}

// restoreLinksAndDisks ends all faults of the network, and gives links and disks their usual delays.
func (f *fleet) restoreLinksAndDisks() {
	f.restoreLinks()
	for _, id := range f.cluster.IDs() {
		f.cluster.Disk(id).SetDelay(f.shape.diskDelay)
	}
}

func (f *fleet) restoreLinks() {
	f.cluster.Heal()
	for _, id := range f.cluster.IDs() {
		f.connect(id)
	}
}

// connect gives the links of a node their usual delay.
func (f *fleet) connect(id string) {
	if f.shape.linkDelay == 0 {
		return
	}
	for _, other := range append(f.cluster.IDs(), clustertest.Outside) {
		if other != id {
			f.cluster.SetDelay(id, other, f.shape.linkDelay)
			f.cluster.SetDelay(other, id, f.shape.linkDelay)
		}
	}
}

// mute drops the further log of some nodes. A killed process would log that its disk has failed.
func (f *fleet) mute(ids ...string) {
	for _, id := range ids {
		f.process(id).log.killed.Store(true)
	}
}

func (f *fleet) kill(id string) {
	f.mute(id)
	f.cluster.Kill(id)
}

func (f *fleet) powerOff(ids ...string) {
	f.mute(ids...)
	f.cluster.PowerOff(ids...)
}

// join starts a node with an empty disk. It uses the ID of a retired node again, if there is one.
func (f *fleet) join() string {
	id := fmt.Sprint("node-", len(f.cluster.IDs())+1)
	if len(f.retired) > 0 {
		id = f.retired[0]
		f.retired = f.retired[1:]
		f.cluster.Wipe(id)
		f.cluster.Restart(id)
	} else {
		f.cluster.Add(id)
		f.cluster.Disk(id).SetDelay(f.shape.diskDelay)
		f.connect(id)
	}
	f.members = append(f.members, id)
	return id
}

// retire switches a node off that the cluster has removed.
func (f *fleet) retire(id string) {
	if f.cluster.Node(id) != nil {
		f.kill(id)
	}
	f.members = slices.DeleteFunc(f.members, func(member string) bool { return member == id })
	f.retired = append(f.retired, id)
}
