package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

const forkHelp = `Assign a new cluster identity to copied data directories.

The cloned cluster keeps all data and can run alongside the original. Fork every node's copied
directory with the same NAME, on one machine or on several. Then start each cloned node with its
original NODE_ID, and with a JOIN_ADDR that lists the other cloned nodes.

Also run fork after you restore all data directories from disk snapshots, with a new NAME each
time. Fencing tokens and versions then keep increasing, and watches that began before the restore
fail instead of skipping changes.

A fork cannot be undone, so never run it on the directory of an original node. If the command
is interrupted, run it again.`

// epochOf returns the epoch of a fencing token, or of a version such as "1003.7".
func epochOf(tokenOrVersion string) (uint64, error) {
	number, _, isVersion := strings.Cut(tokenOrVersion, ".")
	epoch, err := strconv.ParseUint(number, 10, 64)
	if !isVersion {
		epoch >>= kvwire.LockTokenLSNBits
	}
	if err != nil || !tokenOrVersionPattern.MatchString(tokenOrVersion) || epoch == 0 || epoch > topology.MaxRaisedEpoch-topology.EpochMargin {
		return 0, fmt.Errorf("--tokens-above %q: use a fencing token such as 1102810162659335, or a version such as 1003.7", tokenOrVersion)
	}
	return epoch, nil
}

var tokenOrVersionPattern = regexp.MustCompile(`^\d+(\.\d+)?$`)

// newForkCommand returns the command fork. It ignores all settings, because DATA_DIR
// usually names the original.
func newForkCommand() *cobra.Command {
	var name, tokensAbove string
	fork := &cobra.Command{
		Use:              "fork --name NAME DIRECTORY...",
		Short:            "Assign a new cluster identity to copied data directories",
		Long:             forkHelp,
		Example:          "  kvnode fork --name staging copy/node-1 copy/node-2 copy/node-3",
		PersistentPreRun: func(*cobra.Command, []string) {},
		RunE: func(cmd *cobra.Command, dirs []string) error {
			if name == "" || len(dirs) == 0 {
				return usageError{errors.New("fork needs a name and the copied directories: kvnode fork --name staging copy/node-1")}
			}
			options := clusterkit.ForkOptions{Name: name}
			if cmd.Flags().Changed("tokens-above") {
				epoch, err := epochOf(tokensAbove)
				if err != nil {
					return usageError{err}
				}
				options.EpochsAbove = epoch
			}
			for _, dir := range dirs {
				forked, err := clusterkit.ForkWith(dir, options)
				if err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "%q belongs to the fork %s, cluster %s\n", dir, name, forked.ClusterUUID)
				if forked.Unchanged {
					fmt.Fprintf(cmd.ErrOrStderr(), "Warning: %q was already forked with this name, so nothing has changed. If it is a restored snapshot of that fork, use a new --name, or fencing tokens and versions will be reissued.\n", dir)
				}
			}
			fmt.Fprintln(cmd.OutOrStdout(), "When the copies of all nodes are forked, start them with a JOIN_ADDR that names the other copies.")
			fmt.Fprintln(cmd.OutOrStdout(), "Start them with this version of kvnode: release 0.4.0 and earlier ones reissue fencing tokens and versions.")
			return nil
		},
	}
	fork.Flags().StringVar(&name, "name", "", "name of the fork, the same for all its nodes")
	fork.Flags().StringVar(&tokensAbove, "tokens-above", "", "a recent fencing `TOKEN` or version of the cluster, the same for all nodes; needed if the cluster was restored or recovered after the copies were made")
	return fork
}
