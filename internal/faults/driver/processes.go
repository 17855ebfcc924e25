// Package driver runs clusters and injects faults into them, for package
// nemesis. The nodes are processes on the loopback interface, processes in
// network namespaces, or containers.
package driver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/faults/disk"
	"github.com/skshohagmiah/clusterkit/internal/faults/filefault"
	"github.com/skshohagmiah/clusterkit/internal/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/internal/faults/wallclock"
	"github.com/skshohagmiah/clusterkit/internal/faults/wire"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Options describe a cluster of processes.
type Options struct {
	// Binary is the path of kvnode.
	Binary string
	// Nodes is the number of nodes. The default is 3.
	Nodes int
	// Dir receives data and logs.
	Dir string
	// Env is added to the environment of every node, as NAME=value.
	Env []string
	// Zones is the number of zones, which the nodes get in turn. With 0, they have none.
	Zones int
	// Namespaces gives each node its own network namespace, so that the links
	// between nodes can be cut.
	Namespaces bool
	// DelayableDisks passes the disk writes of each node through this process, so that
	// they can be delayed. The program must call [filefault.Launch].
	DelayableDisks bool
	// Seed determines which packets the network loses.
	Seed uint64
	// Log receives the events of the processes. The default discards them.
	Log *slog.Logger
}

// Processes is a cluster of processes on this machine.
type Processes struct {
	options Options
	cluster *localcluster.Cluster
	network *wire.Network
	// noDisks and noNetwork are the reasons why disks and networks cannot be
	// controlled, "" if they can.
	noDisks, noNetwork string

	mu       sync.Mutex
	disks    map[string]*disk.Disk
	clocks   map[int]*wallclock.Clock
	delayers map[string]*filefault.Delayer
	zones    map[string]string
}

const usualNodes = 3

// diskBytes is the size of a node's disk. It has room for the node's log, its
// reserve, the data of a test and a copy of them.
const diskBytes = 3 << 29

// Start starts a cluster. If possible, each node has a disk of its own. The
// caller must Close the cluster.
func Start(ctx context.Context, o Options) (*Processes, error) {
	if o.Nodes == 0 {
		o.Nodes = usualNodes
	}
	raisePriority()
	p := &Processes{
		options: o, disks: map[string]*disk.Disk{}, clocks: map[int]*wallclock.Clock{}, delayers: map[string]*filefault.Delayer{},
		zones:   map[string]string{},
		noDisks: disk.Lacks(ctx), noNetwork: "processes on the loopback interface share it: use network namespaces",
	}
	if err := p.start(ctx); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

func (p *Processes) start(ctx context.Context) error {
	if p.options.Namespaces {
		if why := wire.Lacks(ctx); why != "" {
			return fmt.Errorf("network namespaces cannot be used: %s", why)
		}
		network, err := wire.New(ctx, p.options.Seed)
		if err != nil {
			return err
		}
		p.network, p.noNetwork = network, ""
	}
	o := p.options
	// The nodes use TLS among themselves. ANONYMOUS also lets clients in that are not on
	// loopback: no other program is on that network.
	o.Env = append(slices.Clone(o.Env), "ANONYMOUS=true")
	cluster, err := localcluster.Start(ctx, localcluster.Options{
		Binary: o.Binary, Nodes: o.Nodes, Dir: o.Dir, Env: o.Env, JoinToken: identity.NewToken(), Log: o.Log,
		// Nodes can also join later, when this context has ended.
		Place: func(id string) (localcluster.Place, error) { return p.place(context.WithoutCancel(ctx), id) },
	})
	if err != nil {
		return err
	}
	p.cluster = cluster
	return cluster.WaitInSync(ctx)
}

// place creates the disk and the network namespace of a node.
func (p *Processes) place(ctx context.Context, id string) (localcluster.Place, error) {
	var place localcluster.Place
	if p.noDisks == "" {
		images := disk.ImageDir(p.options.Dir, int64(p.options.Nodes+1)*diskBytes)
		d, err := disk.New(ctx, filepath.Join(p.options.Dir, id), images, diskBytes)
		if err != nil {
			return place, err
		}
		p.mu.Lock()
		if old := p.disks[id]; old != nil {
			err = old.Close()
		}
		p.disks[id] = d
		p.mu.Unlock()
		if err != nil {
			return place, err
		}
		place.DataDir = filepath.Join(d.Dir, "data")
	}
	if p.network != nil {
		var err error
		if place.Host, place.Enter, err = p.network.Attach(ctx, id); err != nil {
			return place, err
		}
	}
	if p.options.Zones > 0 {
		place.Env = []string{"ZONE=" + p.zoneOf(id)}
	}
	if p.noDelays() == "" {
		d, err := p.delayer(id)
		if err != nil {
			return place, err
		}
		place.Enter = append(place.Enter, d.Enter()...)
	}
	return place, nil
}

// zoneOf returns the zone of a node, which stays the same when the node returns.
func (p *Processes) zoneOf(id string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.zones[id] == "" {
		p.zones[id] = fmt.Sprint("zone-", len(p.zones)%p.options.Zones+1)
	}
	return p.zones[id]
}

// Close ends all processes, and removes networks and disks with their data.
// Logs are kept.
func (p *Processes) Close() error {
	var errs []error
	if p.cluster != nil {
		p.cluster.Close()
	}
	for _, d := range p.delayers {
		errs = append(errs, d.Close())
	}
	for _, d := range p.disks {
		errs = append(errs, d.Close())
	}
	if p.network != nil {
		errs = append(errs, p.network.Close())
	}
	p.disks, p.delayers, p.network = nil, nil, nil
	return errors.Join(errs...)
}

// Cluster returns the processes, for operations that package nemesis lacks.
func (p *Processes) Cluster() *localcluster.Cluster { return p.cluster }

// Endpoints returns the HTTP addresses of the nodes.
func (p *Processes) Endpoints() []string { return p.cluster.Endpoints() }

// RedisEndpoints returns the addresses of the nodes for Redis clients.
func (p *Processes) RedisEndpoints() []string {
	var addrs []string
	for _, n := range p.cluster.Nodes() {
		if !n.HasLeft() {
			addrs = append(addrs, n.RESPAddr)
		}
	}
	return addrs
}

// Logs returns the log file of each node, by node ID. It includes nodes that
// have left.
func (p *Processes) Logs(context.Context) (map[string]string, error) {
	logs := map[string]string{}
	for _, n := range p.cluster.Nodes() {
		logs[n.ID] = n.LogFile
	}
	return logs, nil
}

// Nodes returns the IDs of the nodes that belong to the cluster.
func (p *Processes) Nodes() []string {
	var ids []string
	for _, n := range p.cluster.Nodes() {
		if !n.HasLeft() {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// Status returns the status of the cluster as a running node sees it.
func (p *Processes) Status(ctx context.Context) (*client.Status, error) { return p.cluster.Status(ctx) }

// AwaitInSync waits until every node runs and every copy is in sync.
func (p *Processes) AwaitInSync(ctx context.Context) error { return p.cluster.WaitInSync(ctx) }

// Lacks returns why this cluster does not support something, "" if it does.
func (p *Processes) Lacks(m nemesis.Means) string {
	switch m {
	case nemesis.Cutting, nemesis.Shaping, nemesis.Isolating:
		return p.noNetwork
	case nemesis.PowerCuts, nemesis.Filling, nemesis.Breaking:
		return p.noDisks
	case nemesis.Delaying:
		return p.noDelays()
	case nemesis.SettingClocks:
		return wallclock.Lacks()
	default:
		return ""
	}
}

// each calls do for several nodes at the same time.
func (p *Processes) each(nodes []string, do func(i int) error) error {
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for at, id := range nodes {
		i, err := p.cluster.Index(id)
		if err != nil {
			return err
		}
		wg.Go(func() { errs[at] = do(i) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Kill kills nodes without a clean shutdown.
func (p *Processes) Kill(ctx context.Context, nodes ...string) error {
	if len(nodes) == len(p.Nodes()) {
		return p.cluster.KillAll(ctx)
	}
	return p.kill(ctx, nodes)
}

// kill kills nodes and records their last sessions. It asks the other nodes for
// these, which takes two seconds if none answers.
func (p *Processes) kill(ctx context.Context, nodes []string) error {
	return p.each(nodes, func(i int) error { return p.cluster.Kill9(ctx, i) })
}

const stopWithin = 30 * time.Second

// Stop asks a node to stop.
func (p *Processes) Stop(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, stopWithin)
	defer cancel()
	return p.each([]string{node}, func(i int) error { return p.cluster.Stop(ctx, i) })
}

// Start starts stopped nodes.
func (p *Processes) Start(ctx context.Context, nodes ...string) error {
	return p.each(nodes, func(i int) error { return p.cluster.Restart(ctx, i) })
}

// Running reports whether a node's process runs.
func (p *Processes) Running(node string) bool {
	i, err := p.cluster.Index(node)
	return err == nil && p.cluster.Nodes()[i].Running()
}

// Pause pauses nodes.
func (p *Processes) Pause(nodes ...string) error { return p.each(nodes, p.cluster.Pause) }

// Resume resumes paused nodes.
func (p *Processes) Resume(nodes ...string) error { return p.each(nodes, p.cluster.Continue) }

// Jump moves the clock of a node by a duration.
func (p *Processes) Jump(node string, by time.Duration) error {
	return p.each([]string{node}, func(i int) error {
		pid := p.cluster.Nodes()[i].PID()
		p.mu.Lock()
		defer p.mu.Unlock()
		c, ok := p.clocks[pid]
		if !ok {
			var err error
			if c, err = wallclock.Open(pid); err != nil {
				return err
			}
			p.clocks[pid] = c
		}
		return c.Set(c.Offset() + by)
	})
}
