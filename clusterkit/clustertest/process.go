package clustertest

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// process is one start of a node.
type process struct {
	host *memnet.Host
	app  Application
	kit  *clusterkit.ClusterKit
	// output receives the log until the process is killed.
	output io.Writer
	killed atomic.Bool
}

// Write drops what a killed process logs while it releases its files.
func (p *process) Write(line []byte) (int, error) {
	if p.killed.Load() {
		return len(line), nil
	}
	return p.output.Write(line)
}

// Add starts a new node with an empty directory. The node joins in the background: see
// [Cluster.WaitReady].
func (c *Cluster) Add(id string) *clusterkit.ClusterKit {
	c.tb.Helper()
	m, first := c.addMember(id)
	if m == nil {
		c.tb.Fatalf("clustertest: node %s already exists: use Restart", id)
	}
	return c.mustStart(m, first)
}

// addMember returns nil if the node exists.
func (c *Cluster) addMember(id string) (m *member, first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.members[id] != nil {
		return nil, false
	}
	m = &member{
		id:    id,
		dir:   filepath.Join(c.dir, "nodes", id),
		clock: newClock(),
		disk:  testdisk.New(filepath.Join(c.dir, "trash", id)),
	}
	if zones := c.config.Zones; len(zones) > 0 {
		m.zone = zones[len(c.members)%len(zones)]
	}
	c.members[id] = m
	return m, len(c.members) == 1
}

// Restart starts a stopped or killed node again, with its directory. It returns when
// the services of the node are running: see [Cluster.WaitReady].
func (c *Cluster) Restart(id string) *clusterkit.ClusterKit {
	c.tb.Helper()
	return c.mustStart(c.down(id), false)
}

// TryRestart is like [Cluster.Restart], for a node that may refuse to start. It then stays down.
func (c *Cluster) TryRestart(id string) error {
	c.tb.Helper()
	return c.start(c.down(id), false)
}

func (c *Cluster) mustStart(m *member, bootstrap bool) *clusterkit.ClusterKit {
	c.tb.Helper()
	if err := c.start(m, bootstrap); err != nil {
		c.tb.Fatalf("clustertest: start %s: %v", m.id, err)
	}
	return m.process.kit
}

// start starts a node that is down.
func (c *Cluster) start(m *member, bootstrap bool) error {
	if err := c.build(m, bootstrap); err != nil {
		return err
	}
	if err := m.process.app.Start(); err != nil {
		return errors.Join(err, c.kill(m))
	}
	return nil
}

// build gives a node that is down its next process, ready to be started.
func (c *Cluster) build(m *member, bootstrap bool) error {
	p := &process{host: c.network.Attach(m.id), output: c.tb.Output()}
	o := c.options(m, p)
	o.Bootstrap = bootstrap
	if c.config.Options != nil {
		c.config.Options(&o)
	}
	var err error
	p.app, err = c.config.Open(o)
	if err != nil {
		p.host.Kill()
		return err
	}
	p.kit = p.app.ClusterKit()
	c.mu.Lock()
	c.started = append(c.started, p.kit)
	m.process = p
	c.mu.Unlock()
	if c.config.Prepare != nil {
		c.config.Prepare(p.kit)
	}
	return nil
}

func (c *Cluster) options(m *member, p *process) clusterkit.Options {
	config := c.config.Cluster
	return clusterkit.Options{
		NodeID:   m.id,
		HTTPAddr: net.JoinHostPort(m.id, httpPort),
		RaftAddr: net.JoinHostPort(m.id, raftPort),
		JoinAddr: strings.Join(c.others(m.id), ","),
		DataDir:  m.dir,
		Zone:     m.zone,
		Config:   &config,
		Logger:   slog.New(slog.NewTextHandler(p, nil)),
		Network:  p.host,
		Clock:    m.clock,
		Machine:  machine.New(m.disk.Mount(), machineClocks{m.clock, c.day}).In(world{c}),

		ReReplicationDelay: ReReplicationDelay,
	}
}

// others returns the HTTP addresses of all nodes but one.
func (c *Cluster) others(id string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var addrs []string
	for other := range c.members {
		if other != id {
			addrs = append(addrs, net.JoinHostPort(other, httpPort))
		}
	}
	slices.Sort(addrs)
	return addrs
}

// Stop stops a node cleanly, so that other nodes take over its partitions immediately.
func (c *Cluster) Stop(id string) {
	c.tb.Helper()
	m := c.running(id)
	ctx, cancel := context.WithTimeout(context.Background(), c.config.Timeout)
	defer cancel()
	err := m.process.app.Stop(ctx)
	c.bury(m)
	if err != nil {
		c.tb.Fatalf("clustertest: stop %s: %v", id, err)
	}
}

// Kill ends a node like kill -9: its connections break, and the log of a store stays as it
// is. A running hook of the node continues, without a network. Badger and Raft may still
// complete writes while they close their files.
func (c *Cluster) Kill(id string) {
	c.tb.Helper()
	if err := c.kill(c.running(id)); err != nil {
		c.tb.Fatalf("clustertest: kill %s: %v", id, err)
	}
}

// PowerOff ends nodes like a power failure, all at the same instant. The other nodes see no
// closed connections. A store loses what it has written and not synced. Files that an
// application writes itself lose nothing.
func (c *Cluster) PowerOff(ids ...string) {
	c.tb.Helper()
	if len(ids) == 0 {
		c.tb.Fatalf("clustertest: PowerOff names no node: for all of them, pass c.IDs()...")
	}
	for _, id := range ids {
		m := c.running(id)
		m.process.killed.Store(true)
		m.process.host.PowerOff()
		m.disk.Unmount()
	}
	for _, id := range ids {
		m := c.running(id)
		if err := errors.Join(c.kill(m), m.disk.PowerOff()); err != nil {
			c.tb.Fatalf("clustertest: power off %s: %v", id, err)
		}
		m.clock.reboot()
	}
}

// kill takes network and disk from a process, and then lets it release what it holds.
func (c *Cluster) kill(m *member) error {
	p := m.process
	p.killed.Store(true)
	p.host.Kill()
	m.disk.Unmount()
	defer c.bury(m)
	ctx, cancel := context.WithTimeout(context.Background(), c.config.Timeout)
	defer cancel()
	err := p.kit.Abort(ctx)
	_ = p.app.Stop(ctx) // it fails without its disk
	return errors.Join(err, ctx.Err())
}

// bury records that the process of a node has ended.
func (c *Cluster) bury(m *member) {
	m.process.host.Kill()
	c.mu.Lock()
	defer c.mu.Unlock()
	m.process = nil
}

// Wipe deletes the directory of a node that is down, like a lost disk.
func (c *Cluster) Wipe(id string) {
	c.tb.Helper()
	m := c.down(id)
	if err := errors.Join(m.disk.Forget(), os.RemoveAll(m.dir)); err != nil {
		c.tb.Fatalf("clustertest: wipe %s: %v", id, err)
	}
}
