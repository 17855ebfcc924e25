package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func (k *kvctl) quarantineCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "quarantine",
		Short: "List, export and dismiss replicas that have lost writes",
		Long: `List, export and dismiss replicas that have lost writes.

If a partition continues from an outdated disk while its complete replica is down, that replica
returns with writes that the cluster lacks. Its node keeps it in quarantine until you dismiss it.`,
		Args: session.NeedsCommand,
		Run:  func(*cobra.Command, []string) {},
	}
	cmd.AddCommand(k.quarantineListCommand(), k.quarantineExportCommand(), k.quarantineDismissCommand())
	return cmd
}

func (k *kvctl) quarantineListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the quarantined replicas of all nodes",
		Long: `List the quarantined replicas of all nodes.

LOSS says whether clients got acknowledgements for the writes that the cluster lacks:
certain, possible, or unlikely for writes that were in flight during a crash.`,
		Args: session.Named(),
	}
	output := session.OutputOf(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return k.withCluster(cmd.Context(), func(c archive.Cluster) error {
			all, err := fetchQuarantine(cmd.Context(), c)
			if err != nil {
				return err
			}
			if err := k.Print(output, all.Replicas, func() error { return printQuarantined(k.Stdout, all.Replicas) }); err != nil {
				return err
			}
			return checkComplete(all)
		})
	}
	return cmd
}

func printQuarantined(w io.Writer, replicas []api.QuarantinedReplica) error {
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "ID\tLOSS\tFOUND\tBYTES\tPROBLEM")
	for _, r := range replicas {
		problem := session.Cell(w, cmp.Or(r.Problem, "-"))
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\n", session.Cell(w, r.ID), r.Loss, r.Time.Format(time.RFC3339), r.Bytes, problem)
	}
	return table.Flush()
}

func (k *kvctl) quarantineExportCommand() *cobra.Command {
	ex := &exporter{kvctl: k, report: keyReport{to: k.Stderr}}
	source := &quarantineSource{exporter: ex}
	ex.open = source.open
	cmd := &cobra.Command{
		Use:   "export [FILE]",
		Short: "Export the keys of quarantined replicas, for kvctl import",
		Long: `Export the keys of quarantined replicas, in the formats of kvctl export.

Clients may have written these keys since the loss. kvctl import adds the missing keys, and lists
those that have another value now. Review them before you use --overwrite.

A lost deletion has no row: its key is in the cluster, but not in the export of its partition.
If keys are corrupted, or the outcome of a transaction is unknown, the command exports the rest
and exits with code 8.`,
		Example: "  kvctl quarantine export --changed lost.jsonl\n  kvctl import --dry-run lost.jsonl",
		Args:    session.Optional("FILE"),
		RunE:    ex.runCommand,
	}
	cmd.Flags().StringArrayVar(&source.ids, "id", nil, "export only this replica; repeat the flag for more (default: all)")
	cmd.Flags().BoolVar(&source.changed, "changed", false, "export only the keys that the lost writes have changed")
	ex.addFileFlags(cmd)
	return cmd
}

func (k *kvctl) quarantineDismissCommand() *cobra.Command {
	var all, yes bool
	cmd := &cobra.Command{
		Use:     "dismiss [ID...]",
		Short:   "Delete quarantined replicas permanently, which ends their warning",
		Example: "  kvctl quarantine dismiss --all --yes",
		Args: func(_ *cobra.Command, ids []string) error {
			if all == (len(ids) > 0) {
				return errors.New("specify either IDs from kvctl quarantine ls, or --all")
			}
			if slices.Contains(ids, "") {
				return errors.New("an ID is empty: use one from kvctl quarantine ls")
			}
			if !yes {
				return errors.New("this deletes the last copy of the lost writes: save them with kvctl quarantine export, then add --yes")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, ids []string) error {
			return k.withCluster(cmd.Context(), func(c archive.Cluster) error { return k.dismiss(cmd.Context(), c, ids) })
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "dismiss the replicas of all nodes")
	cmd.Flags().BoolVar(&yes, "yes", false, "confirm the deletion")
	return cmd
}

func (k *kvctl) dismiss(ctx context.Context, c archive.Cluster, ids []string) error {
	replicas, err := selectQuarantined(ctx, c, ids)
	if err != nil {
		return err
	}
	for _, r := range replicas {
		if err := c.Call(ctx, http.MethodPost, quarantinePath(r)+kvwire.QuarantineDismiss, nil, nil); err != nil {
			return fmt.Errorf("dismiss %s: %w", r.ID, err)
		}
	}
	_, err = fmt.Fprintln(k.Stdout, session.CountOf(len(replicas), "replica")+" dismissed")
	return err
}

func fetchQuarantine(ctx context.Context, c archive.Cluster) (api.Quarantine, error) {
	var all api.Quarantine
	err := c.Call(ctx, http.MethodGet, kvwire.PathQuarantine, nil, &all)
	return all, err
}

// checkComplete returns an error if the list lacks the replicas of some nodes.
func checkComplete(all api.Quarantine) error {
	if len(all.Unreachable) == 0 {
		return nil
	}
	return api.Errorf(api.CodeUnavailable, "no response from %s, which may have more quarantined replicas: "+
		"start or remove such nodes, or export and dismiss the replicas of the others by their IDs", strings.Join(all.Unreachable, ", "))
}

// selectQuarantined returns the replicas with these IDs, or all replicas if there is no ID.
func selectQuarantined(ctx context.Context, c archive.Cluster, ids []string) ([]api.QuarantinedReplica, error) {
	all, err := fetchQuarantine(ctx, c)
	if err != nil {
		return nil, err
	}
	if len(ids) == 0 {
		return all.Replicas, checkComplete(all)
	}
	for _, id := range ids {
		if slices.ContainsFunc(all.Replicas, func(r api.QuarantinedReplica) bool { return r.ID == id }) {
			continue
		}
		if err := checkComplete(all); err != nil {
			return nil, err
		}
		return nil, api.Errorf(api.CodeNotFound, "there is no quarantined replica %q: use an ID from kvctl quarantine ls", id)
	}
	return slices.DeleteFunc(all.Replicas, func(r api.QuarantinedReplica) bool { return !slices.Contains(ids, r.ID) }), nil
}

func quarantinePath(r api.QuarantinedReplica) string {
	return kvwire.PathQuarantine + "/" + url.PathEscape(r.ID)
}
