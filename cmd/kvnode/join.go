package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// joinRequestFile is in DATA_DIR while the command join waits. The node deletes it once it is a
	// member. A file needs no credentials: its author can already change all data of the node.
	joinRequestFile = "join-request"
	// joinPoll is the interval at which the node and the command check for that file.
	joinPoll    = 250 * time.Millisecond
	joinTimeout = time.Minute
)

const joinHelp = `Add a node that is on standby to the cluster at JOIN_ADDR, and wait until it has joined.

Run this command next to the running node, with the node's settings. A decommissioned node joins
as a new node; its old files move to a directory in DATA_DIR. If the node is still draining, the
drain is cancelled. For any other member of the cluster, the command changes nothing.`

func newJoinCommand(cfg *config) *cobra.Command {
	return &cobra.Command{
		Use:     "join",
		Short:   "Add a node that is on standby to the cluster",
		Long:    joinHelp,
		Example: "  docker compose exec node-4 /kvnode join",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cfg.requestJoin(cmd.Context()); err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is a member of the cluster. To follow the rebalancing, run: kvctl migration watch\n", cfg.control.NodeID)
			return err
		},
	}
}

func (c *config) joinRequest() string { return filepath.Join(c.control.DataDir, joinRequestFile) }

// requestJoin asks the running node to become a member, and waits until it is one.
func (c *config) requestJoin(ctx context.Context) error {
	if c.Standby == standbyOff {
		return usageError{errors.New("STANDBY is off, so the node joins by itself when it starts with JOIN_ADDR and an empty DATA_DIR")}
	}
	if err := os.WriteFile(c.joinRequest(), nil, 0o600); err != nil {
		return usageError{fmt.Errorf("DATA_DIR: %w: run this command with the user and the settings of the node", err)}
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	for exists(c.joinRequest()) {
		if sleep.For(ctx, joinPoll) != nil {
			// A request that stays could cancel a later decommission.
			unconfirmed := errors.New("the node has not confirmed the join, but may still complete it: check that it runs, read its log, and rerun the command")
			return errors.Join(unconfirmed, c.deleteJoinRequest())
		}
	}
	return nil
}

func (c *config) deleteJoinRequest() error {
	if err := os.Remove(c.joinRequest()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// awaitJoinRequest returns true when a join is requested, and false when the context ends.
func (c *config) awaitJoinRequest(ctx context.Context) bool {
	for sleep.For(ctx, joinPoll) == nil {
		if exists(c.joinRequest()) {
			return true
		}
	}
	return false
}

// confirmJoinRequests answers the command join for a node that runs, until the context ends.
//
// Undrain passes through Raft, so it also proves that the node is a member. If the node was just
// removed and does not know it yet, the request stays, and the standby finds it.
func (c *config) confirmJoinRequests(ctx context.Context, ck *clusterkit.ClusterKit, log *slog.Logger) {
	for c.awaitJoinRequest(ctx) {
		if !ck.HoldsLease() {
			continue
		}
		if err := ck.Undrain(ctx, ck.Self().RaftID); err != nil {
			log.Debug("the join is not confirmed yet", "error", err)
			continue
		}
		if err := c.deleteJoinRequest(); err != nil {
			log.Warn("the request of kvnode join cannot be deleted, so further requests are ignored: delete it, and restart the node", "error", err)
			return
		}
	}
}
