package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// lookEvery is the interval at which a waiting command checks the cluster.
const lookEvery = 200 * time.Millisecond

// balancedLooks is the number of consecutive checks that must find the cluster
// balanced. One check is not enough: after a change of a node, such as its
// weight, the planner can take half a second to plan the moves.
const balancedLooks = 4

func (k *kvctl) waitCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "wait",
		Short: "Wait until the cluster is healthy, or balanced; exit code 5 if that takes longer than --timeout",
		Args: func(cmd *cobra.Command, args []string) error {
			if name != "healthy" && name != "balanced" {
				return fmt.Errorf("--for is %q: use healthy or balanced", name)
			}
			return named()(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			start := time.Now()
			report := func(err error) error {
				if errors.Is(err, errUnhealthy) && time.Since(start) >= noticeDelay {
					k.notices.printf("still waiting, for up to %v, because %v", k.timeout, err)
				}
				return err
			}
			if name == "healthy" {
				return k.withClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
					return waitUntil(ctx, 1, func() error { return report(healthy(ctx, c)) })
				})
			}
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				return waitUntil(ctx, balancedLooks, func() error { return report(a.balanced(ctx)) })
			})
		},
	}
	cmd.Flags().StringVar(&name, "for", "healthy", "state to wait for: healthy or balanced")
	return cmd
}

// healthy returns the same error as [kvctl.statusCommand], or nil if the cluster is
// healthy.
func healthy(ctx context.Context, c *client.Client) error {
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	return diagnose(status)
}

// balanced returns errUnhealthy while copies or primaries still have to move.
func (a *admin) balanced(ctx context.Context) error {
	var stats struct {
		Partitions int `json:"partitions"`
		Moving     int `json:"moving"`
	}
	if _, err := a.call(ctx, http.MethodGet, "/partitions/stats", nil, &stats); err != nil {
		return err
	}
	if stats.Moving > 0 {
		return fmt.Errorf("%w: %d of %d partitions still have to move", errUnhealthy, stats.Moving, stats.Partitions)
	}
	return nil
}

// waitUntil calls look until it has returned nil the given number of times in a
// row. If the context ends first, waitUntil returns the last error. It does not wait
// for a token to become valid.
func waitUntil(ctx context.Context, times int, look func() error) error {
	var wrong error
	for found := 0; ; {
		err := look()
		switch {
		case denied(err):
			return err
		case err != nil && (ctx.Err() == nil || wrong == nil):
			found, wrong = 0, err
		case err == nil:
			if found++; found == times {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			if wrong == nil {
				wrong = errors.New("there was no time to check it")
			}
			if !errors.Is(wrong, errUnhealthy) {
				return fmt.Errorf("%w: %w", errUnhealthy, wrong)
			}
			return wrong
		case <-time.After(lookEvery):
		}
	}
}
