package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

const recoverHelp = `Form a new cluster from the surviving nodes after a permanent loss of quorum.

Stop the node, and run this command with the node's settings; only DATA_DIR is required. It reports
the surviving replicas of each partition, whether writes may be missing, and which transactions
may be partially applied. Without --yes, it is a dry run. If several nodes survived, run it on
each of them with the same --survivors.

Then start the survivors as usual. They serve reads immediately, and accept writes once enough
new nodes have joined. Never restart the lost nodes: they could form the old cluster again
and cause a split brain.

A recovery cannot be undone. If the command is interrupted, run it again.`

// newRecoverCommand returns the command recover. Its own flags are no settings, so that a
// variable YES in the environment confirms nothing.
func newRecoverCommand(cfg *config, env environment) *cobra.Command {
	var yes bool
	var survivors []string
	command := &cobra.Command{
		Use:     "recover [--survivors NODE,NODE...] [--yes]",
		Short:   "Form a new cluster from the surviving nodes after quorum loss",
		Long:    recoverHelp,
		Example: "  kvnode recover --data-dir data\n  kvnode recover --data-dir data --survivors node-2,node-5 --yes",
		Args:    noArgs,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fill(cfg, cmd.InheritedFlags(), env)
			return err
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			for i := range survivors {
				survivors[i] = strings.TrimSpace(survivors[i])
			}
			report, err := cfg.planRecovery(survivors, cmd.Flags().Changed("node-id"))
			if err == nil && yes {
				report.Recovery, err = clusterkit.Recover(cfg.control.DataDir, survivors...)
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), report)
			return err
		},
	}
	command.Flags().BoolVar(&yes, "yes", false, "perform the recovery instead of a dry run")
	command.Flags().StringSliceVar(&survivors, "survivors", nil, "IDs of all surviving nodes; pass the same list on each (default: only this node)")
	return command
}

// planRecovery returns the report. It refuses a directory with which the node could not start.
func (c *config) planRecovery(survivors []string, hasID bool) (recoveryReport, error) {
	plan, err := clusterkit.PlanRecovery(c.control.DataDir, survivors...)
	if err != nil {
		return recoveryReport{}, err
	}
	if hasID && c.control.NodeID != plan.NodeID {
		return recoveryReport{}, usageError{fmt.Errorf("DATA_DIR: %q belongs to node %q, but NODE_ID is %q: correct one of the two", c.control.DataDir, plan.NodeID, c.control.NodeID)}
	}
	if err := kvstore.CheckDataDir(c.control.DataDir, true); err != nil {
		return recoveryReport{}, err
	}
	logs, err := engine.LogEnds(filepath.Join(c.control.DataDir, "kv"))
	if err != nil {
		return recoveryReport{}, usageError{fmt.Errorf("DATA_DIR: %w: recover another survivor, or restore a backup", err)}
	}
	report := recoveryReport{Recovery: plan, Logs: logs}
	report.Intents, report.IntentsErr = kvstore.Intents(c.control.DataDir) // the node may still start without them
	return report, nil
}
