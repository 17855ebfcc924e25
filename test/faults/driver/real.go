// Package driver is the real driver of package nemesis. It injects faults into the processes or
// containers of a [localcluster.Cluster].
package driver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/inject"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// Real implements [nemesis.Cluster], whose methods name nodes by their IDs.
type Real struct {
	cluster *localcluster.Cluster
	// lacks has the reason for each of the means that the cluster lacks.
	lacks map[nemesis.Means]string
}

var _ nemesis.Cluster = (*Real)(nil)

// Start starts a cluster, and waits until it is in sync. If this machine allows it, processes get disks
// of their own, and delayable ones if the options ask for that. The caller must Close the cluster.
func Start(ctx context.Context, o localcluster.Options) (*Real, error) {
	r := &Real{lacks: lacksOf(ctx, o)}
	if o.ComposeFile == "" {
		// All packets between namespaces pass through this process, so other work would distort the measurements.
		const highPriority = -10
		machine.SetNiceness(highPriority)
		o.OwnDisks = r.lacks[nemesis.OwnDisks] == ""
		// The nodes use TLS among themselves. ANONYMOUS also lets clients in that are not on
		// loopback: no other program is on that network.
		o.JoinToken = identity.NewToken()
		o.Env = append(slices.Clone(o.Env), "ANONYMOUS=true")
	}
	o.DelayableDisks = r.lacks[nemesis.Delaying] == ""
	var err error
	if r.cluster, err = localcluster.Start(ctx, o); err != nil {
		return nil, err
	}
	if err := r.AwaitInSync(ctx); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func lacksOf(ctx context.Context, o localcluster.Options) map[nemesis.Means]string {
	if o.ComposeFile != "" {
		const notOurs = "volumes and clocks of containers belong to Docker and to the machine"
		return map[nemesis.Means]string{
			nemesis.Joining:       "the compose file has a fixed number of nodes",
			nemesis.Shaping:       "Docker can only take a container from its network altogether",
			nemesis.OwnDisks:      notOurs,
			nemesis.Delaying:      notOurs,
			nemesis.Files:         notOurs,
			nemesis.SettingClocks: notOurs,
		}
	}
	lacks := map[nemesis.Means]string{
		nemesis.OwnDisks:      inject.LacksForDisks(ctx),
		nemesis.Delaying:      inject.LacksForFileFaults(),
		nemesis.SettingClocks: inject.LacksForClocks(),
	}
	if !o.DelayableDisks {
		lacks[nemesis.Delaying] = "the nodes were started without DelayableDisks"
	}
	if !o.Namespaces {
		lacks[nemesis.Shaping] = "processes on the loopback interface share it: use network namespaces"
		lacks[nemesis.Isolating] = lacks[nemesis.Shaping]
	}
	return lacks
}

// Close removes the cluster. Logs are kept.
func (r *Real) Close() error { return r.cluster.Remove() }

// Cluster returns the processes, for operations that package nemesis lacks.
func (r *Real) Cluster() *localcluster.Cluster { return r.cluster }

// Endpoints returns the HTTP addresses of the nodes.
func (r *Real) Endpoints() []string { return r.cluster.Endpoints() }

// RedisEndpoints returns the addresses of the nodes for Redis clients.
func (r *Real) RedisEndpoints() []string { return r.cluster.RedisEndpoints() }

// Logs returns the log file of each node, by node ID. It includes nodes that have left.
func (r *Real) Logs() map[string]string {
	logs := map[string]string{}
	for _, n := range r.cluster.Nodes() {
		logs[n.ID] = n.LogFile
	}
	return logs
}

// Nodes returns the IDs of the nodes that belong to the cluster.
func (r *Real) Nodes() []string {
	var ids []string
	for _, n := range r.cluster.Members() {
		ids = append(ids, n.ID)
	}
	return ids
}

// Lacks returns why this cluster does not support something, "" if it does.
func (r *Real) Lacks(m nemesis.Means) string { return r.lacks[m] }

// Status returns the status of the cluster as a running node sees it.
func (r *Real) Status(ctx context.Context) (*client.Status, error) { return r.cluster.Status(ctx) }

// AwaitInSync waits until every node runs and every copy is in sync.
func (r *Real) AwaitInSync(ctx context.Context) error { return r.cluster.WaitInSync(ctx) }

// Diagnose describes the state of the nodes.
func (r *Real) Diagnose(ctx context.Context) string { return r.cluster.Diagnose(ctx) }

// each calls a method of the cluster for some nodes, at the same time.
func (r *Real) each(ctx context.Context, method func(context.Context, int) error, nodes ...string) error {
	return r.cluster.Each(nodes, func(i int) error { return method(ctx, i) })
}

// on calls do for the node with an ID.
func (r *Real) on(node string, do func(*localcluster.Node) error) error {
	i, err := r.cluster.Index(node)
	if err != nil {
		return err
	}
	return do(r.cluster.Nodes()[i])
}

// Kill kills nodes without a clean shutdown.
func (r *Real) Kill(ctx context.Context, nodes ...string) error {
	if len(nodes) == len(r.Nodes()) {
		return r.cluster.KillAll(ctx)
	}
	return r.each(ctx, r.cluster.Kill9, nodes...)
}

const stopWithin = 30 * time.Second

// Stop asks a node to stop.
func (r *Real) Stop(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stopWithin, tooSlow(stopWithin))
	defer cancel()
	return r.each(ctx, r.cluster.Stop, node)
}

func tooSlow(d time.Duration) error { return fmt.Errorf("it took longer than %v", d) }

// Start starts stopped nodes.
func (r *Real) Start(ctx context.Context, nodes ...string) error {
	return r.each(ctx, r.cluster.Restart, nodes...)
}

// Running reports whether a node's process runs.
func (r *Real) Running(node string) bool {
	i, err := r.cluster.Index(node)
	return err == nil && r.cluster.Nodes()[i].Running()
}

// Pause pauses nodes.
func (r *Real) Pause(nodes ...string) error { return r.cluster.Each(nodes, r.cluster.Pause) }

// Resume resumes paused nodes.
func (r *Real) Resume(nodes ...string) error { return r.cluster.Each(nodes, r.cluster.Continue) }

// Join starts a node that the cluster does not know, and returns its ID. It
// prefers a node that has left, because clients know its address.
func (r *Real) Join(ctx context.Context) (string, error) {
	for i, n := range r.cluster.Nodes() {
		if n.HasLeft() {
			return n.ID, r.cluster.Readmit(ctx, i)
		}
	}
	i, err := r.cluster.Join(ctx)
	if err != nil {
		return "", err
	}
	return r.cluster.Nodes()[i].ID, nil
}

// Drain moves all data off a node, and waits until the node is empty.
func (r *Real) Drain(ctx context.Context, node string) error {
	return r.each(ctx, r.cluster.Drain, node)
}

// Undrain ends a drain.
func (r *Real) Undrain(ctx context.Context, node string) error {
	return r.each(ctx, r.cluster.Undrain, node)
}

// Leave removes a node from the cluster, and waits until its process has ended.
func (r *Real) Leave(ctx context.Context, node string) error {
	return r.each(ctx, r.cluster.Decommission, node)
}
