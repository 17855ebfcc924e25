package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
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
	// These fields are from [kvwire.PathPartitionStates], and like those of a client.Node.
	Answers   *bool          `json:"answers,omitempty"`
	Degraded  string         `json:"degraded,omitempty"`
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
		Short: "Manage cluster members: list, drain, decommission and set weights",
		Args:  session.NeedsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	cmd.AddCommand(
		k.nodeListCommand(),
		k.nodeDescribeCommand(),
		k.onNodeCommand("drain", "Move all replicas and the Raft voter role off a node, and assign it no new ones", http.MethodPost, "/drain"),
		k.onNodeCommand("undrain", "Cancel a drain or a running decommission", http.MethodPost, "/undrain"),
		k.decommissionCommand(),
		k.onNodeCommand("remove", "Remove a node permanently; it must be empty or down", http.MethodDelete, ""),
		k.weightCommand(),
	)
	return cmd
}

func (k *kvctl) nodeListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List nodes with their replica counts, disk usage and memory usage",
		Args:  session.Named(),
	}
	o := session.OutputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			a.SkipSilent(ctx)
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
			return k.Print(o, nodes, func() error { return printNodes(k.Stdout, nodes, loads, a.LibraryOnly()) })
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
	if _, err := a.Call(ctx, http.MethodGet, "/nodes", nil, &list); err != nil {
		return nil, nil, err
	}
	if _, err := a.Call(ctx, http.MethodGet, "/partitions/stats", nil, &stats); err != nil {
		return nil, nil, err
	}
	loads := make(map[string]load, len(stats.Nodes))
	for _, l := range stats.Nodes {
		loads[l.Node] = l
	}
	return list.Nodes, loads, nil
}

// states returns the states of the partitions and nodes. They are empty if the node cannot give
// them. An earlier request must have shown whether there is a store.
func (a *admin) states(ctx context.Context) (states api.PartitionStates) {
	if a.LibraryOnly() {
		var survey api.Survey
		if _, err := a.Call(ctx, http.MethodGet, kvwire.PathSurvey, nil, &survey); err != nil {
			return api.PartitionStates{}
		}
		return survey.States
	}
	if _, err := a.Call(ctx, http.MethodGet, kvwire.PathPartitionStates, nil, &states); err != nil {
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
	if _, err := a.Call(ctx, http.MethodGet, "/cluster", nil, &cluster); err != nil {
		return err
	}
	for _, state := range a.states(ctx).Nodes {
		if i := slices.IndexFunc(nodes, func(n node) bool { return n.ID == state.Node }); i >= 0 {
			nodes[i].Degraded = state.Degraded
			if nodes[i].Answers, nodes[i].Resources = &state.Answers, state.Resources; cluster.Leader == "" {
				nodes[i].Alive = state.Answers
			}
		}
	}
	return nil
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
	case n.Degraded != "":
		return "DEGRADED"
	default:
		return "up"
	}
}

func (k *kvctl) nodeDescribeCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "describe NODE",
		Short: "Show node details as JSON",
		Args:  session.Named("NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				a.SkipSilent(ctx)
				n := make([]node, 1)
				if _, err := a.Call(ctx, http.MethodGet, nodePath(args[0]), nil, &n[0]); err != nil {
					return err
				}
				if err := a.addStates(ctx, n); err != nil {
					return err
				}
				enc := json.NewEncoder(k.Stdout)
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
		return fmt.Errorf("unexpected response status %d, so the change is not confirmed: is --endpoints the HTTP address of a node?", status)
	}
	return err
}

// onNodeCommand returns a command that sends one request about a node.
func (k *kvctl) onNodeCommand(name, short, method, suffix string) *cobra.Command {
	return &cobra.Command{
		Use:   name + " NODE",
		Short: short,
		Args:  session.Named("NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				return confirmed(a.Call(ctx, method, nodePath(args[0])+suffix, nil, nil))
			})
		},
	}
}

func (k *kvctl) weightCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "weight NODE WEIGHT",
		Short: "Set a node's relative capacity for replica placement (1 to 1000)",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := session.Named("NODE", "WEIGHT")(cmd, args); err != nil {
				return err
			}
			if _, err := cli.ParseInt[int](args[1]); err != nil {
				return fmt.Errorf("WEIGHT is %q: %w", args[1], err)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			weight, _ := cli.ParseInt[int](args[1])
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				return confirmed(a.Call(ctx, http.MethodPut, nodePath(args[0])+"/weight", map[string]int{"weight": weight}, nil))
			})
		},
	}
}
