package transfer

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/transfer/backup"
	"github.com/skshohagmiah/clusterkit/internal/cli/notation"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func (k *kvctl) backupCommand() *cobra.Command {
	var rate string
	var users, split, resume bool
	cmd := &cobra.Command{
		Use:   "backup DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Copy all keys to a directory or a bucket",
		Long: `Copy all keys to a directory or a bucket, while the cluster is in use.
The backup has every write from before the command began, and each transaction wholly or not at all.
It replaces an interrupted backup in the same place, and never a complete one. --continue finishes
an interrupted backup instead, whose partitions may lack the writes since they were copied.
If keys are damaged, it saves all that can be read, names them, and ends with exit code 8.

Buckets of all services with the interface of S3 work. The credentials and the region are those of
AWS's tools, such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION. AWS_ENDPOINT_URL
or AWS_ENDPOINT_URL_S3 names another service.`,
		Example: "  kvctl backup /backups/monday --rate 20MiB\n  kvctl backup verify /backups/monday\n  kvctl restore /backups/monday",
		Args:    session.NotACommand(session.Named("DIRECTORY")),
		RunE: func(cmd *cobra.Command, args []string) error {
			bytesPerSecond, err := notation.Size[int64](rate)
			if err != nil {
				return session.Usage(fmt.Errorf("--rate is %q: %w", rate, err))
			}
			if bytesPerSecond != 0 && bytesPerSecond < backup.MinRate {
				return session.Usage(fmt.Errorf("--rate is %q: use 64KiB or more, because the nodes do not keep a snapshot for a slower reader", rate))
			}
			place, err := backup.PlaceAt(args[0], k.Getenv, k.Dial)
			if err != nil {
				return session.Usage(err)
			}
			return k.withBackup(cmd.Context(), func(c backup.Cluster) error {
				k.warnOfTimers(cmd.Context(), c, "backup")
				return backup.Create(cmd.Context(), c, place, backup.Options{BytesPerSecond: bytesPerSecond, Continue: resume, Users: users, SplitTransactions: split, Warn: k.Environment().Warn, Progress: func(m backup.Manifest) {
					fmt.Fprintf(k.Stdout, "%d of %d partitions, %d keys\n", len(m.Files), m.Partitions, m.Keys())
				}})
			})
		},
	}
	cmd.Flags().StringVar(&rate, "rate", "0", "maximum number of bytes to copy per second, like 20MiB, at least 64KiB; 0: unlimited")
	cmd.Flags().BoolVar(&resume, "continue", false, "keep the partitions of an interrupted backup, which may lack the writes since they were copied")
	cmd.Flags().BoolVar(&users, "users", false, "also copy the users, with their rights and the hashes of their tokens; needs the role admin")
	cmd.Flags().BoolVar(&split, "split-transactions", false, "accept half a transaction in the backup, for a cluster that cannot finish its transactions or that writes too much")
	cmd.AddCommand(&cobra.Command{
		Use:   "verify DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Check that a backup is complete and not damaged",
		Args:  session.NotACommand(session.Named("DIRECTORY")),
		RunE: func(cmd *cobra.Command, args []string) error {
			place, err := k.placeToRead(args[0])
			if err != nil {
				return session.Usage(err)
			}
			m, err := backup.Verify(cmd.Context(), place)
			if err != nil {
				return err
			}
			verdict := "The backup is complete."
			if gaps := m.Gaps(); gaps != "" {
				k.Environment().Warn(gaps)
				verdict = "The files of the backup are intact, but it may lack data."
			}
			for _, line := range m.Damage().Lines() {
				k.Environment().Warn(line)
				verdict = "The files of the backup are intact, but it lacks data."
			}
			fmt.Fprintf(k.Stdout, "%s It has %d keys in %d partitions, from %s.\n", verdict, m.Keys(), m.Partitions, backup.LocalTime(m.Taken()))
			if m.Users != nil {
				fmt.Fprintf(k.Stdout, "It has %d users.\n", m.Users.Count)
			}
			if m.Epoch == 0 {
				k.Environment().Warn(backup.NoTokensWarning)
			}
			return m.Damage().Err()
		},
	})
	return cmd
}

// placeToRead returns the place of an existing backup.
func (k *kvctl) placeToRead(name string) (backup.Place, error) {
	if place, ok := backup.Misplaced(name); ok {
		fmt.Fprintf(k.Stderr, "kvctl: warning: this backup is on this machine, in %q: move it to the place that was meant\n", place)
		return place, nil
	}
	return backup.PlaceAt(name, k.Getenv, k.Dial)
}

// withBackup is withCluster for a backup or a restore.
func (k *kvctl) withBackup(ctx context.Context, do func(backup.Cluster) error) error {
	err := k.withCluster(ctx, do)
	if errors.Is(err, api.ErrForbidden) {
		return fmt.Errorf("a backup needs a user with rights for all keys, and --users the role admin: %w", err)
	}
	return err
}
