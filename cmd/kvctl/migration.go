package main

import (
	"cmp"
	"context"
	"net/http"

	"github.com/spf13/cobra"
)

func (k *kvctl) migrationCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migration",
		Short: "Show, pause, resume and throttle the moves of partitions",
		Args:  needsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	post := func(name, short, path string) *cobra.Command {
		return &cobra.Command{
			Use: name, Short: short, Args: named(),
			RunE: func(cmd *cobra.Command, _ []string) error {
				return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
					_, err := a.call(ctx, http.MethodPost, path, nil, nil)
					return err
				})
			},
		}
	}
	cmd.AddCommand(
		k.migrationListCommand(),
		k.migrationWatchCommand(),
		post("pause", "Pause all moves, except copies for partitions that have too few", "/moves/pause"),
		post("resume", "Resume paused moves", "/moves/resume"),
		post("cancel", "Pause all moves and discard unfinished copies", "/moves/cancel"),
		k.throttleCommand(),
	)
	return cmd
}

func (k *kvctl) migrationListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the pending moves, their progress, and why they wait",
		Args:  named(),
	}
	o := outputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			l, err := a.migrations(ctx)
			if err != nil {
				return err
			}
			return cmp.Or(k.print(o, l.moves, func() error { return l.print(k.stdout) }), l.incomplete())
		})
	}
	return cmd
}
