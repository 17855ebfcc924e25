package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/cli/notation"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// node is one entry of GET /nodes.
type node struct {
	ID          string            `json:"id"`
	Name        string            `json:"name"`
	IP          string            `json:"ip"`
	RaftAddr    string            `json:"raft_addr"`
	Services    map[string]string `json:"services,omitempty"`
	Zone        string            `json:"zone,omitempty"`
	Weight      int               `json:"weight"`
	Draining    bool              `json:"draining,omitempty"`
	Store       string            `json:"store"`
	RaftID      string            `json:"raft_id"`
	Incarnation uint64            `json:"incarnation"`
	Alive       bool              `json:"alive"`
	// These fields are from [api.PathPartitionStates], and like those of a client.Node.
	Answers   *bool          `json:"answers,omitempty"`
	Resources *api.Resources `json:"resources,omitempty"`
	// voteNeeded is true for a draining voter while Raft cannot do without the draining nodes.
	voteNeeded bool
}

// load is one entry of the nodes of GET /partitions/stats.
type load struct {
	Node      string `json:"node"`
	Primaries int    `json:"primaries"`
	Replicas  int    `json:"replicas"`
	Learners  int    `json:"learners"`
}

func (l load) copies() int { return l.Primaries + l.Replicas + l.Learners }

func (k *kvctl) nodeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "node",
		Short: "List, drain and remove nodes, and set their weights",
		Args:  needsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	cmd.AddCommand(
		k.nodeListCommand(),
		k.nodeDescribeCommand(),
		k.onNodeCommand("drain", "Move all copies and the Raft vote to other nodes, and assign no new ones to this node", http.MethodPost, "/drain"),
		k.onNodeCommand("undrain", "Cancel a drain", http.MethodPost, "/undrain"),
		k.decommissionCommand(),
		k.onNodeCommand("remove", "Remove a node permanently; it must be empty or down", http.MethodDelete, ""),
		k.weightCommand(),
	)
	return cmd
}

func (k *kvctl) nodeListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the nodes, their numbers of partition copies, and their disks and memory",
		Args:  named(),
	}
	o := outputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			a.skipSilent(ctx)
			nodes, loads, err := a.nodes(ctx)
			if err == nil {
				err = a.addStates(ctx, nodes)
			}
			if err == nil {
				err = a.markNeededVoters(ctx, nodes)
			}
			if err != nil {
				return err
			}
			return k.print(o, nodes, func() error { return printNodes(k.stdout, nodes, loads, a.libraryOnly.Load()) })
		})
	}
	return cmd
}

// nodes returns the nodes, and the load of each by node ID.
func (a *admin) nodes(ctx context.Context) ([]node, map[string]load, error) {
	var list struct {
		Nodes []node `json:"nodes"`
	}
	var stats struct {
		Nodes []load `json:"nodes"`
	}
	if _, err := a.call(ctx, http.MethodGet, "/nodes", nil, &list); err != nil {
		return nil, nil, err
	}
	if _, err := a.call(ctx, http.MethodGet, "/partitions/stats", nil, &stats); err != nil {
		return nil, nil, err
	}
	loads := make(map[string]load, len(stats.Nodes))
	for _, l := range stats.Nodes {
		loads[l.Node] = l
	}
	return list.Nodes, loads, nil
}

// states returns the states of the partitions and nodes. They are empty if the node cannot give
// them, as in release d6d9e75. An earlier request must have shown whether there is a store.
func (a *admin) states(ctx context.Context) (states api.PartitionStates) {
	if a.libraryOnly.Load() {
		var survey api.Survey
		if _, err := a.call(ctx, http.MethodGet, api.PathSurvey, nil, &survey); err != nil {
			return api.PartitionStates{}
		}
		return survey.States
	}
	if _, err := a.call(ctx, http.MethodGet, api.PathPartitionStates, nil, &states); err != nil {
		return api.PartitionStates{}
	}
	return states
}

// addStates adds the figures of the nodes, and whether they answer. Without a leader, the map
// is outdated, and only the nodes that answer are alive.
func (a *admin) addStates(ctx context.Context, nodes []node) error {
	var cluster struct {
		Leader string `json:"leader"`
	}
	if _, err := a.call(ctx, http.MethodGet, "/cluster", nil, &cluster); err != nil {
		return err
	}
	for _, state := range a.states(ctx).Nodes {
		if i := slices.IndexFunc(nodes, func(n node) bool { return n.ID == state.Node }); i >= 0 {
			if nodes[i].Answers, nodes[i].Resources = &state.Answers, state.Resources; cluster.Leader == "" {
				nodes[i].Alive = state.Answers
			}
		}
	}
	return nil
}

// silentAfter is how long [admin.skipSilent] waits for each endpoint.
const silentAfter = 500 * time.Millisecond

// skipSilent passes over the endpoints that do not answer at once. A request would wait much
// longer for each of them.
func (a *admin) skipSilent(ctx context.Context) {
	for range len(a.endpoints) - 1 {
		probing, cancel := context.WithTimeout(ctx, silentAfter)
		err := a.probe(probing, a.endpoint())
		if cancel(); err == nil {
			return
		}
		a.failures.Add(1)
	}
}

func printNodes(w io.Writer, nodes []node, loads map[string]load, libraryOnly bool) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "NODE\tADDRESS\tSTATE\tZONE\tWEIGHT\tPRIMARIES\tREPLICAS\tLEARNERS"+storeColumns(libraryOnly, resourceTitles))
	for _, n := range nodes {
		l := loads[n.ID]
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\t%d\t%d\t%d\t%d%s\n", n.ID, n.IP, n.state(l), orDash(n.Zone), n.Weight, l.Primaries, l.Replicas, l.Learners, storeColumns(libraryOnly, resourceCells(w, n.Resources)))
	}
	return tw.Flush()
}

func (n node) state(l load) string {
	switch {
	case !n.Alive:
		return "DOWN"
	case n.Answers != nil && !*n.Answers:
		return "SILENT"
	case n.Draining && l.copies() == 0 && !n.voteNeeded:
		return "drained"
	case n.Draining:
		return "draining"
	default:
		return "up"
	}
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func (k *kvctl) nodeDescribeCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "describe NODE",
		Short: "Show the details of a node as JSON",
		Args:  named("NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				a.skipSilent(ctx)
				n := make([]node, 1)
				if _, err := a.call(ctx, http.MethodGet, nodePath(args[0]), nil, &n[0]); err != nil {
					return err
				}
				if err := a.addStates(ctx, n); err != nil {
					return err
				}
				enc := json.NewEncoder(k.stdout)
				enc.SetIndent("", "  ")
				return enc.Encode(n[0])
			})
		},
	}
}

func nodePath(id string) string { return "/nodes/" + url.PathEscape(id) }

// confirmed returns an error unless the answer is that of a node that has made a change. Other
// servers answer 200 to anything.
func confirmed(status int, err error) error {
	if err == nil && status != http.StatusNoContent {
		return fmt.Errorf("the answer has status %d, and confirms no change: is --endpoints the HTTP address of a node?", status)
	}
	return err
}

// onNodeCommand returns a command that sends one request about a node.
func (k *kvctl) onNodeCommand(name, short, method, suffix string) *cobra.Command {
	return &cobra.Command{
		Use:   name + " NODE",
		Short: short,
		Args:  named("NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				return confirmed(a.call(ctx, method, nodePath(args[0])+suffix, nil, nil))
			})
		},
	}
}

func (k *kvctl) weightCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "weight NODE WEIGHT",
		Short: "Set the capacity of a node relative to the others, 1 to 1000",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := named("NODE", "WEIGHT")(cmd, args); err != nil {
				return err
			}
			if _, err := notation.Int[int](args[1]); err != nil {
				return fmt.Errorf("WEIGHT is %q: %w", args[1], err)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			weight, _ := notation.Int[int](args[1])
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				return confirmed(a.call(ctx, http.MethodPut, nodePath(args[0])+"/weight", map[string]int{"weight": weight}, nil))
			})
		},
	}
}

func (k *kvctl) decommissionCommand() *cobra.Command {
	wait := time.Hour
	cmd := &cobra.Command{
		Use:   "decommission NODE",
		Short: "Drain a node, wait until it is empty, and remove it",
		Args:  named("NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), wait)
			defer cancel()
			return k.asAdmin(ctx, func(ctx context.Context, a *admin) error { return a.decommission(ctx, k.stderr, args[0]) })
		},
	}
	cmd.Flags().DurationVar(&wait, "wait", wait, "how long to wait; the drain continues after that")
	return cmd
}

// decommission repeats the decommission request until the node is removed, and
// reports the number of remaining copies. Each request waits for a few seconds.
// The requests use the Raft ID, so that they cannot affect a new node that joins
// with the same ID.
func (a *admin) decommission(ctx context.Context, progress io.Writer, id string) error {
	var meant node
	switch _, err := a.call(ctx, http.MethodGet, nodePath(id), nil, &meant); {
	case errors.As(err, new(*absent)):
		// The node may already be removed. This Raft ID matches no node, not even
		// a new one that joins with the same ID.
		meant.RaftID = id + "/"
	case err != nil:
		return err
	}
	told, toldAt := -1, time.Now()
	for {
		var left struct {
			Copies int `json:"copies"`
		}
		status, err := a.call(ctx, http.MethodPost, nodePath(meant.RaftID)+"/decommission?timeout=5s", nil, &left)
		if err != nil && ctx.Err() != nil && told == 0 {
			return api.Errorf(api.CodeUnavailable, "%s holds no copies, but the cluster still needs its vote: keep it running, and repeat the command", id)
		}
		if err != nil && ctx.Err() != nil && told >= 0 {
			return api.Errorf(api.CodeUnavailable, "%s still holds %d copies, and its drain continues: repeat the command, or see kvctl migration ls", id, told)
		}
		if err == nil && status == http.StatusNoContent && told >= 0 {
			fmt.Fprintln(progress, id+" is removed, and can be switched off")
		}
		if err != nil || status != http.StatusAccepted {
			return confirmed(status, err)
		}
		if left.Copies != told || time.Since(toldAt) >= noticeEvery {
			told, toldAt = left.Copies, time.Now()
			fmt.Fprintln(progress, decommissionProgress(id, left.Copies))
		}
	}
}

func decommissionProgress(id string, copies int) string {
	if copies == 0 {
		return id + " holds no copies, but the cluster still needs its vote: keep it running"
	}
	return fmt.Sprintf("%s still holds %d copies", id, copies)
}
