package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

func (k *kvctl) partitionMoveCommand() *cobra.Command {
	var change struct {
		From    string `json:"from,omitempty"`
		To      string `json:"to,omitempty"`
		Primary string `json:"primary,omitempty"`
	}
	cmd := &cobra.Command{
		Use:   "move PARTITION [--from NODE --to NODE] [--primary NODE]",
		Short: "Move a replica to another node, or change a partition's primary",
		Long: `Move a replica to another node, or change a partition's primary.

The command returns as soon as the cluster accepts the change. Use kvctl migration ls
to follow its progress. The cluster rejects unsafe changes and reports the reason.`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case (change.From == "") != (change.To == ""):
				return errors.New("use --from and --to together")
			case change.From == "" && change.Primary == "":
				return errors.New("use --from and --to, --primary, or all three")
			}
			return session.Named("PARTITION")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				var moved struct {
					Desired       []string `json:"desired"`
					UntilNextPlan bool     `json:"until_next_plan"`
				}
				if _, err := a.Call(ctx, http.MethodPost, "/partitions/"+url.PathEscape(args[0])+"/move", change, &moved); err != nil {
					return err
				}
				if len(moved.Desired) > 0 {
					moved.Desired[0] += " (the primary)"
				}
				fmt.Fprintf(k.Stdout, "%s will be on %s\n", args[0], strings.Join(moved.Desired, ", "))
				if moved.UntilNextPlan {
					fmt.Fprintln(k.Stdout, "This leaves the nodes unbalanced: the next rebalance, when a node joins or leaves, will undo it.")
					fmt.Fprintln(k.Stdout, "So will kvctl migration resume, kvctl partition rebalance, and a Raft leader election.")
				}
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&change.From, "from", "", "node to move the replica from")
	f.StringVar(&change.To, "to", "", "node to move the replica to")
	f.StringVar(&change.Primary, "primary", "", "node to make the primary; it must hold a replica")
	return cmd
}
