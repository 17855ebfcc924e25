package transfer

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

// maxFailuresShown limits the unreadable files that verify names.
const maxFailuresShown = 10

func (k *kvctl) verifyCommand() *cobra.Command {
	var onlyList bool
	cmd := &cobra.Command{
		Use:   "verify DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Check that a backup is complete and free of corruption",
		Long: `Read all files of a backup, and check that it is complete and free of corruption. It needs no cluster.

For a continuous backup, also list the moments that can be restored, and the gaps between them.`,
		Args: session.NotACommand(session.Named("DIRECTORY")),
		RunE: func(cmd *cobra.Command, args []string) error {
			place, err := k.placeToRead(args[0])
			if err != nil {
				return session.Usage(err)
			}
			history, err := archive.OpenHistory(cmd.Context(), place)
			switch {
			case err != nil:
				return err
			case history != nil:
				return k.verifyHistory(cmd.Context(), history, onlyList)
			case onlyList:
				return session.Usage(errors.New("--list is for a continuous backup, and this one has one moment: omit it"))
			default:
				return k.verifyFullBackup(cmd.Context(), place)
			}
		},
	}
	cmd.Flags().BoolVar(&onlyList, "list", false, "list the moments of a continuous backup without reading its data")
	return cmd
}

func (k *kvctl) verifyFullBackup(ctx context.Context, place archive.Place) error {
	m, err := archive.Verify(ctx, place)
	if err != nil {
		return err
	}
	verdict := "The backup is complete."
	if gaps := m.Gaps(); gaps != "" {
		k.Environment().Warn(gaps)
	}
	if m.MayLackDatabases() || m.SplitTransactions {
		verdict = "The files of the backup are intact, but it may lack data."
	}
	for _, line := range m.Damage().Lines() {
		k.Environment().Warn(line)
		verdict = "The files of the backup are intact, but it lacks data."
	}
	fmt.Fprintf(k.Stdout, "%s It has %d keys in %d partitions, from %s.\n", verdict, m.Keys(), m.Partitions, archive.LocalTime(m.Taken()))
	if m.Users != nil {
		fmt.Fprintf(k.Stdout, "It has %d users.\n", m.Users.Count)
	}
	if m.Epoch == 0 {
		k.Environment().Warn(archive.NoTokensWarning)
	}
	return m.CheckWhole()
}

func (k *kvctl) verifyHistory(ctx context.Context, history *archive.History, onlyList bool) error {
	survey, err := history.Survey(ctx, !onlyList)
	if err != nil {
		return err
	}
	for _, span := range survey.Spans {
		fmt.Fprintf(k.Stdout, "%-10s  %s  %s\n", span.Kind, archive.FormatMoment(span.From), archive.FormatMoment(span.To))
	}
	if history.IsStale() {
		k.Environment().Warn("the backup has no recent cut: check that kvctl backup --follow is running")
	}
	for _, line := range survey.Damage.Lines() {
		k.Environment().Warn(line)
	}
	if failures := survey.Failures; len(failures) > 0 {
		shown := failures[:min(len(failures), maxFailuresShown)]
		return fmt.Errorf("%s of the backup cannot be read:\n%w", session.CountOf(len(failures), "file"), errors.Join(shown...))
	}
	if !onlyList {
		fmt.Fprintln(k.Stdout, "All files are intact.")
	}
	return survey.Damage.Err()
}
