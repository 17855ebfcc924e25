package transfer

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func (k *kvctl) backupCommand() *cobra.Command {
	var rate string
	var users, split, resume bool
	var follow followFlags
	cmd := &cobra.Command{
		Use:   "backup DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Back up all keys to a directory or an S3 bucket",
		Long: `Back up all keys to a directory or an S3 bucket while the cluster stays online.

The backup is the store at one moment, near the end of the command. It overwrites an interrupted
backup at the same location, but never a complete one. Use --continue to resume an interrupted
backup instead.
If keys are corrupted, the command saves all readable data, lists those keys, and exits with code 8.
The backup of a library application's DB has every write from before the command, but is not one moment.

With --follow, the command runs until it is stopped, and keeps the backup current. It takes a full backup,
and then stores all changes, with a cut every few seconds. kvctl restore --until returns to any of these
cuts. The same command continues the backup after a stop or a crash.

Any S3-compatible service works. kvctl uses the standard AWS settings, such as AWS_ACCESS_KEY_ID,
AWS_SECRET_ACCESS_KEY and AWS_REGION. For a service other than AWS, set AWS_ENDPOINT_URL or
AWS_ENDPOINT_URL_S3.`,
		Example: "  kvctl backup /backups/monday --rate 20MiB\n  kvctl backup verify /backups/monday\n  kvctl restore /backups/monday\n  kvctl backup --follow s3://backups/shop --retain 14d",
		Args:    session.NotACommand(session.Named("DIRECTORY")),
		RunE: func(cmd *cobra.Command, args []string) error {
			bytesPerSecond, err := cli.ParseSize[int64](rate)
			if err != nil {
				return session.Usage(fmt.Errorf("--rate is %q: %w", rate, err))
			}
			if bytesPerSecond != 0 && bytesPerSecond < archive.MinRate {
				return session.Usage(fmt.Errorf("--rate is %q: use 64KiB or more, because the nodes do not keep a snapshot for a slower reader", rate))
			}
			if err := follow.check(cmd.Flags()); err != nil {
				return session.Usage(err)
			}
			place, err := archive.PlaceAt(args[0], k.Getenv, k.Dial)
			if err != nil {
				return session.Usage(err)
			}
			if follow.enabled {
				return k.followBackup(cmd.Context(), place, follow.options(bytesPerSecond, users))
			}
			if bytesPerSecond != 0 {
				k.YieldToNodes()
			}
			err = k.withBackup(cmd.Context(), func(c archive.Cluster) error {
				return archive.Create(cmd.Context(), c, place, archive.Options{BytesPerSecond: bytesPerSecond, Continue: resume, Users: users, SplitTransactions: split, Warn: k.Environment().Warn, Progress: func(m archive.Manifest) {
					fmt.Fprintf(k.Stdout, "%d of %d partitions, %d keys\n", len(m.Files), m.Partitions, m.Keys())
				}})
			})
			if err != nil && cmd.Context().Err() != nil {
				return fmt.Errorf("the backup is incomplete: run the command again with --continue: %w", err)
			}
			return withSplitAdvice(err)
		},
	}
	cmd.Flags().StringVar(&rate, "rate", "0", "maximum bytes per second, such as 20MiB (at least 64KiB); 0 means unlimited")
	cmd.Flags().BoolVar(&resume, "continue", false, "resume an interrupted backup, keeping the partitions that it has saved")
	cmd.Flags().BoolVar(&users, "users", false, "include users, their permissions and token hashes (requires the admin role)")
	cmd.Flags().BoolVar(&split, "split-transactions", false, "copy each partition at a different time, so the backup may contain partial transactions; restoring it needs --allow-partial")
	follow.register(cmd.Flags())
	cmd.AddCommand(k.verifyCommand())
	return cmd
}

// withSplitAdvice adds the last resort to the error of a backup or an export that has got no cut.
func withSplitAdvice(err error) error {
	if errors.Is(err, archive.ErrNoCut) {
		return fmt.Errorf("%w; --split-transactions needs no such snapshot, but its result may contain partial transactions", err)
	}
	return err
}

// placeToRead returns the place of an existing backup.
func (k *kvctl) placeToRead(name string) (archive.Place, error) {
	if place, ok := archive.Misplaced(name); ok {
		fmt.Fprintf(k.Stderr, "kvctl: warning: this backup is on this machine, in %q: move it to its intended location\n", place)
		return place, nil
	}
	return archive.PlaceAt(name, k.Getenv, k.Dial)
}

// withBackup is withCluster for a backup or a restore.
func (k *kvctl) withBackup(ctx context.Context, do func(archive.Cluster) error) error {
	err := k.withCluster(ctx, do)
	if errors.Is(err, api.ErrForbidden) && !k.UsesDB {
		return fmt.Errorf("a backup requires permission to read all keys, and --users requires the admin role: %w", err)
	}
	return err
}
