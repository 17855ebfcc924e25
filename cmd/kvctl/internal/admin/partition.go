package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) partitionCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "partition",
		Short: "List, verify, move and rebalance partitions",
		Args:  session.NeedsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	cmd.AddCommand(k.partitionListCommand(), k.partitionDescribeCommand(), k.partitionMoveCommand(), k.rebalanceCommand())
	cmd.AddCommand(k.partitionVerifyCommand())
	return cmd
}

func (k *kvctl) partitionListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List partitions with their replicas, key counts and sizes",
		Args:  session.Named(),
	}
	o := session.OutputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
			status, err := c.Status(ctx)
			if err != nil {
				return err
			}
			return k.Print(o, status.Partitions, func() error { return printPartitions(k.Stdout, status) })
		})
	}
	return cmd
}

func printPartitions(w io.Writer, s *client.Status) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "PARTITION\tHEALTH\tEPOCH\tPRIMARY\tREPLICAS\tLEARNERS"+storeColumns(s.LibraryOnly, "KEYS\tSIZE"))
	for _, p := range s.Partitions {
		inSync := make(map[client.Member]bool)
		for _, m := range p.InSync {
			inSync[m] = true
		}
		var replicas, learners []string
		for _, m := range p.Members {
			switch {
			case !inSync[m]:
				learners = append(learners, m.Node)
			case m.Node != p.Primary:
				replicas = append(replicas, m.Node)
			}
		}
		fmt.Fprintf(tw, "%s\t%s\t%d\t%s\t%s\t%s%s\n", p.ID, healthOf(s, p), p.Epoch, orDash(p.Primary), orDash(strings.Join(replicas, ",")), orDash(strings.Join(learners, ",")), storeColumns(s.LibraryOnly, usageCells(p.Usage)))
	}
	return tw.Flush()
}

func (k *kvctl) partitionDescribeCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "describe PARTITION",
		Short: "Show partition details as JSON",
		Args:  session.Named("PARTITION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				var list struct {
					Partitions []json.RawMessage `json:"partitions"`
				}
				if _, err := a.Call(ctx, http.MethodGet, "/partitions", nil, &list); err != nil {
					return err
				}
				for _, raw := range list.Partitions {
					var p struct {
						ID string `json:"id"`
					}
					if err := json.Unmarshal(raw, &p); err == nil && p.ID == args[0] {
						enc := json.NewEncoder(k.Stdout)
						enc.SetIndent("", "  ")
						return enc.Encode(a.withUsage(ctx, p.ID, raw))
					}
				}
				return api.Errorf(api.CodeNotFound, "there is no partition %q: use partition-0 to partition-%d", args[0], len(list.Partitions)-1)
			})
		},
	}
}

// withUsage adds the usage of a partition to its JSON object, if it is known.
func (a *admin) withUsage(ctx context.Context, id string, object json.RawMessage) json.RawMessage {
	for _, state := range a.states(ctx).Partitions {
		if state.Partition == id && state.Usage != nil {
			usage, _ := json.Marshal(state.Usage) // plain data can always be encoded
			return fmt.Appendf(nil, `%s,"usage":%s}`, object[:len(object)-1], usage)
		}
	}
	return object
}
