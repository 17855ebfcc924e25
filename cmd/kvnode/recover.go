package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/cmd/kvnode/internal/recovery"
	"github.com/skshohagmiah/clusterkit/internal/engine/logdir"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

const recoverHelp = `Make a new cluster of the nodes that are left after a majority was lost for good.

Stop the node, and run the command with the node's settings; it needs only DATA_DIR. It says
for each partition what is left, and whether writes may be missing. It lists the transactions
that may end half applied. Without --yes, it changes nothing. If several nodes are left, run it
on each, with the same --survivors.

Then start the survivors as before. They serve reads at once, and writes when enough empty
nodes have joined. The lost nodes must stay off, because they could form their old cluster.

A recovery cannot be undone. If the command is interrupted, run it again.`

// newRecoverCommand returns the command recover. Its own flags are no settings, so that a
// variable YES in the environment confirms nothing.
func newRecoverCommand(cfg *config, getenv func(string) string) *cobra.Command {
	var yes bool
	var survivors []string
	command := &cobra.Command{
		Use:     "recover [--survivors NODE,NODE...] [--yes]",
		Short:   "Make a new cluster of the nodes that are left after a majority was lost",
		Long:    recoverHelp,
		Example: "  kvnode recover --data-dir data\n  kvnode recover --data-dir data --survivors node-2,node-5 --yes",
		Args:    noArgs,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fill(cfg, cmd.InheritedFlags(), getenv)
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
	command.Flags().BoolVar(&yes, "yes", false, "recover the node; without it, the command only reports")
	command.Flags().StringSliceVar(&survivors, "survivors", nil, "IDs of all nodes that are left, the same on each (default: only this node)")
	return command
}

// planRecovery returns the report. It refuses a directory with which the node could not start.
func (c *config) planRecovery(survivors []string, hasID bool) (recovery.Report, error) {
	plan, err := clusterkit.PlanRecovery(c.control.DataDir, survivors...)
	if err != nil {
		return recovery.Report{}, err
	}
	if hasID && c.control.NodeID != plan.NodeID {
		return recovery.Report{}, usageError{fmt.Errorf("DATA_DIR: %q belongs to node %q, but NODE_ID is %q: correct one of the two", c.control.DataDir, plan.NodeID, c.control.NodeID)}
	}
	if err := kvstore.CheckDataDir(c.control.DataDir, true); err != nil {
		return recovery.Report{}, err
	}
	logs, err := logdir.Ends(filepath.Join(c.control.DataDir, "kv"))
	if err != nil {
		return recovery.Report{}, usageError{fmt.Errorf("DATA_DIR: %w: recover another survivor, or restore a backup", err)}
	}
	report := recovery.Report{Recovery: plan, Logs: logs}
	report.Intents, report.IntentsErr = kvstore.Intents(c.control.DataDir) // the node may still start without them
	return report, nil
}
