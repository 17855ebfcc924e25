package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

func (k *kvctl) migrationCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migration",
		Short: "Monitor and control replica migrations",
		Args:  session.NeedsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	post := func(name, short, path string) *cobra.Command {
		return &cobra.Command{
			Use: name, Short: short, Args: session.Named(),
			RunE: func(cmd *cobra.Command, _ []string) error {
				return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
					_, err := a.Call(ctx, http.MethodPost, path, nil, nil)
					return err
				})
			},
		}
	}
	pause := post("pause", "Pause rebalancing; under-replicated partitions are still re-replicated", "/moves/pause")
	pause.Long = `Pause rebalancing until kvctl migration resume. kvctl status shows a warning meanwhile.

Under-replicated partitions are exempt: their migrations continue, and replicas that are lost
with a disk or a node are replaced. If you add or drain a node during the pause, or change
a weight or the replication factor, the replicas move after the resume.`
	cmd.AddCommand(
		k.migrationListCommand(),
		k.migrationWatchCommand(),
		pause,
		post("resume", "Resume rebalancing", "/moves/resume"),
		post("cancel", "Pause rebalancing and discard unfinished migrations", "/moves/cancel"),
		k.throttleCommand(),
		k.migrationAckCommand(),
	)
	return cmd
}

func (k *kvctl) migrationAckCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "ack PARTITION NODE",
		Short: "Declare a replica complete that a library application's hook has copied",
		Long: `Declare a replica complete that a library application's hook has copied.

Use it when kvctl status asks for it, because the library cannot tell whether the goroutines of the
hook are done. First check that the copy has finished: the replica can then become the primary.`,
		Args: session.Named("PARTITION", "NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				path := "/partitions/" + url.PathEscape(args[0]) + "/acknowledge"
				_, err := a.Call(ctx, http.MethodPost, path, map[string]string{"node": args[1]}, nil)
				return err
			})
		},
	}
}

func (k *kvctl) migrationListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List pending moves with their progress, or the reason they are waiting",
		Args:  session.Named(),
	}
	o := session.OutputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			l, err := a.migrations(ctx)
			if err != nil {
				return err
			}
			printList := func() error {
				err := l.print(k.Stdout)
				if l.Rebalance != nil {
					fmt.Fprintln(k.Stderr, progressLine(l.Rebalance))
				}
				return err
			}
			return cmp.Or(k.Print(o, l.moves, printList), l.incomplete())
		})
	}
	return cmd
}
