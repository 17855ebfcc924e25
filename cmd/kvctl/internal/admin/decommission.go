package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) decommissionCommand() *cobra.Command {
	wait := time.Hour
	cmd := &cobra.Command{
		Use:   "decommission NODE",
		Short: "Drain a node, then remove it from the cluster",
		Long: `Drain a node, then remove it from the cluster.

To cancel, run kvctl node undrain NODE. This command then fails, and the node stays.
Interrupting this command does not end the drain. While rebalancing is paused, the drain waits.`,
		Args: session.Named("NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), wait)
			defer cancel()
			return k.asAdmin(ctx, func(ctx context.Context, a *admin) error { return a.decommission(ctx, k.Stderr, args[0]) })
		},
	}
	cmd.Flags().DurationVar(&wait, "wait", wait, "maximum time to wait; the drain continues in the background afterward")
	return cmd
}

// drainPoll is the interval at which a decommission checks the drain.
const drainPoll = time.Second

// decommission drains a node, reports the progress, and removes the node.
// The requests use the Raft ID, so that they cannot affect a new node that joins
// with the same ID.
func (a *admin) decommission(ctx context.Context, progress io.Writer, id string) error {
	var meant node
	switch _, err := a.Call(ctx, http.MethodGet, nodePath(id), nil, &meant); {
	case errors.As(err, new(*session.Absent)):
		// The node may already be removed. This Raft ID matches no node, not even
		// a new one that joins with the same ID.
		meant.RaftID = id + "/"
	case err != nil:
		return err
	}
	if err := a.checkQuarantine(ctx, progress, meant); err != nil {
		return err
	}
	d := decommissioning{admin: a, id: id, raftID: meant.RaftID, progress: progress}
	err := d.run(ctx)
	if err != nil && ctx.Err() != nil {
		return d.explainStop(ctx, err)
	}
	if err == nil && !d.reportedAt.IsZero() {
		fmt.Fprintln(progress, id+" is removed, and can be switched off")
	}
	return err
}

// checkQuarantine fails if a node has the last copy of acknowledged writes, because a drain does not move
// its quarantine. If their loss is not certain, it only repeats the node's warning.
func (a *admin) checkQuarantine(ctx context.Context, progress io.Writer, n node) error {
	if a.LibraryOnly() || !n.Alive {
		return nil
	}
	for _, w := range a.states(ctx).Warnings {
		switch {
		case w.Node != n.ID:
		case reportsLostWrites(w):
			return api.Errorf(api.CodeConflict, "%s has the last copy of lost writes: run kvctl quarantine export and kvctl quarantine dismiss first", n.ID)
		case strings.Contains(w.Message, "kvctl quarantine"):
			fmt.Fprintf(progress, "warning: the quarantine stays in the data directory of %s: %s\n", n.ID, w.Message)
		}
	}
	return nil
}

// decommissioning is one run of kvctl node decommission.
type decommissioning struct {
	*admin
	id, raftID string
	progress   io.Writer
	// replicas is the number on the node at the last report, which was at reportedAt.
	replicas   int
	reportedAt time.Time
}

// run sends decommission requests until the node is removed. Each request drains the node, and so would
// override an undrain from another terminal. So run only reads while the replicas move.
func (d *decommissioning) run(ctx context.Context) error {
	for {
		var left struct {
			Copies int `json:"copies"`
		}
		status, err := d.Call(ctx, http.MethodPost, nodePath(d.raftID)+"/decommission?timeout=5s", nil, &left)
		if err != nil || status != http.StatusAccepted {
			return confirmed(status, err)
		}
		d.report(ctx, left.Copies)
		if err := d.awaitEmpty(ctx); err != nil {
			return err
		}
	}
}

// explainStop returns the error for a signal or the end of --wait, after which the drain continues.
func (d *decommissioning) explainStop(ctx context.Context, err error) error {
	if d.reportedAt.IsZero() && !d.hasBegun(ctx) {
		return err
	}
	state := fmt.Sprintf("%s still holds %d replicas and continues to drain", d.id, d.replicas)
	if d.replicas == 0 {
		state = d.id + " holds no replicas, but is still needed as a Raft voter"
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		state = "interrupted: " + state
	}
	const next = "keep it running, and rerun the command to remove it, or cancel with kvctl node undrain"
	return session.StoppedWaiting{Err: api.Errorf(api.CodeUnavailable, "%s: %s %s", state, next, d.id)}
}

// hasBegun reports whether the node is draining, and records its replicas. The first request of a
// decommission gets no response for five seconds, so the command may end before it knows that.
func (d *decommissioning) hasBegun(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	nodes, loads, err := d.nodes(ctx)
	d.replicas = loads[d.id].copies()
	return err == nil && slices.ContainsFunc(nodes, func(n node) bool { return n.RaftID == d.raftID && n.Draining })
}

// awaitEmpty waits until the node has no replicas or is gone. It fails if the drain is cancelled.
func (d *decommissioning) awaitEmpty(ctx context.Context) error {
	for {
		if err := d.awaitLeader(ctx); err != nil {
			return err
		}
		nodes, loads, err := d.nodes(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(nodes, func(n node) bool { return n.RaftID == d.raftID })
		replicas := loads[d.id].copies()
		switch {
		case i < 0, nodes[i].Draining && replicas == 0:
			return nil
		case !nodes[i].Draining:
			return api.Errorf(api.CodeConflict, "%s was undrained, and stays in the cluster", d.id)
		}
		d.report(ctx, replicas)
		if err := sleep.For(ctx, drainPoll); err != nil {
			return err
		}
	}
}

// awaitLeader finds an endpoint that knows a Raft leader. The map of any other endpoint may be stale.
func (d *decommissioning) awaitLeader(ctx context.Context) error {
	noLeader := api.Errorf(api.CodeUnavailable, "the cluster has no Raft leader: keep %s running, and rerun the command", d.id)
	start := time.Now()
	for {
		var cluster struct {
			Leader string `json:"leader"`
		}
		if _, err := d.Call(ctx, http.MethodGet, "/cluster", nil, &cluster); err != nil || cluster.Leader != "" {
			return err
		}
		if !d.ShouldRetry(client.Retry{Stalled: time.Since(start), Cause: noLeader}) {
			return noLeader
		}
		d.NextEndpoint()
		if err := sleep.For(ctx, lookEvery); err != nil {
			return err
		}
	}
}

// report prints the progress if it has changed, and otherwise from time to time.
func (d *decommissioning) report(ctx context.Context, replicas int) {
	if replicas == d.replicas && time.Since(d.reportedAt) < session.NoticeEvery {
		return
	}
	d.replicas = replicas
	d.reportedAt = time.Now()
	if replicas == 0 {
		fmt.Fprintln(d.progress, d.id+" holds no replicas, but is still needed as a Raft voter: keep it running")
		return
	}
	line := fmt.Sprintf("%s still holds %d replicas", d.id, replicas)
	if rebalance := d.rebalance(ctx); rebalance != nil {
		line += ": " + progressLine(rebalance)
	}
	fmt.Fprintln(d.progress, line)
	if obstacle := d.obstacle(ctx); obstacle != "" {
		fmt.Fprintln(d.progress, obstacle)
	}
}

// obstacle returns why the drain cannot finish without an operator, or "" if no reason is known.
func (d *decommissioning) obstacle(ctx context.Context) string {
	var cluster placementState
	switch err := cluster.read(ctx, d.admin); {
	case err != nil:
		return ""
	case cluster.Paused:
		return "rebalancing is paused: the drain continues after kvctl migration resume"
	case cluster.usableNodes() < cluster.Rules.Factor:
		return "too few other nodes are up and not drained: add or start nodes, or reduce the replication factor"
	default:
		return ""
	}
}
