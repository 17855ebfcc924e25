package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

const forkHelp = `Give copies of data directories a cluster identity of their own.

The copies keep all data, and can then run beside the original cluster. Fork the copy of
every node with the same NAME, on one machine or on several. Then start each copy with its
old NODE_ID, and with a JOIN_ADDR that names the other copies.

A fork cannot be undone, so never name the directory of an original node. If the command
is interrupted, run it again.`

// newForkCommand returns the command fork. It ignores all settings, because DATA_DIR
// usually names the original.
func newForkCommand() *cobra.Command {
	var name string
	fork := &cobra.Command{
		Use:              "fork --name NAME DIRECTORY...",
		Short:            "Give copies of data directories a cluster identity of their own",
		Long:             forkHelp,
		Example:          "  kvnode fork --name staging copy/node-1 copy/node-2 copy/node-3",
		PersistentPreRun: func(*cobra.Command, []string) {},
		RunE: func(cmd *cobra.Command, dirs []string) error {
			if name == "" || len(dirs) == 0 {
				return usageError{errors.New("fork needs a name and the copied directories: kvnode fork --name staging copy/node-1")}
			}
			for _, dir := range dirs {
				cluster, err := clusterkit.Fork(dir, name)
				if err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "%q belongs to the fork %s, cluster %s\n", dir, name, cluster)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "When the copies of all nodes are forked, start them with a JOIN_ADDR that names the other copies.")
			return nil
		},
	}
	fork.Flags().StringVar(&name, "name", "", "name of the fork, the same for all its nodes")
	return fork
}
