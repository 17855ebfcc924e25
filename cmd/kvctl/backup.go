package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/backup"
	"github.com/skshohagmiah/clusterkit/internal/notation"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) backupCommand() *cobra.Command {
	var rate string
	cmd := &cobra.Command{
		Use:   "backup DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Copy all keys to a directory or a bucket; repeat the command to continue after an interruption",
		Long: `Copy all keys to a directory or a bucket, while the cluster is in use.
Each partition is copied as of one moment. Repeat the command to continue after an interruption.

Buckets of all services with the interface of S3 work. The credentials and the region are those of
AWS's tools, such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION. AWS_ENDPOINT_URL
names another service.`,
		Example: "  kvctl backup /backups/monday --rate 20MiB\n  kvctl backup verify /backups/monday\n  kvctl restore /backups/monday",
		Args:    named("DIRECTORY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			bytesPerSecond, err := notation.Size[int64](rate)
			if err != nil {
				return usage(fmt.Errorf("--rate is %q: %w", rate, err))
			}
			if bytesPerSecond != 0 && bytesPerSecond < backup.MinRate {
				return usage(fmt.Errorf("--rate is %q: use 64KiB or more, because the nodes do not keep a snapshot for a slower reader", rate))
			}
			place, err := backup.PlaceAt(args[0], k.getenv)
			if err != nil {
				return usage(err)
			}
			return k.withBackup(func(c *client.Client) error {
				if backup.TimersRun(cmd.Context(), c) {
					fmt.Fprintf(k.stderr, "warning: the cluster has objects, and the backup may lack or repeat the calls between them that arrive meanwhile: to prevent that, set the key %s two seconds before, and delete it afterwards\n", api.TimersPausedKey)
				}
				return backup.Create(cmd.Context(), c, place, bytesPerSecond, func(m backup.Manifest) {
					fmt.Fprintf(k.stdout, "%d of %d partitions, %d keys\n", len(m.Files), m.Partitions, m.Keys())
				})
			})
		},
	}
	cmd.Flags().StringVar(&rate, "rate", "0", "maximum number of bytes to read per second, like 20MiB, at least 64KiB; 0: unlimited")
	cmd.AddCommand(&cobra.Command{
		Use:   "verify DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Check that a backup is complete and not damaged",
		Args:  named("DIRECTORY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			place, err := k.placeToRead(args[0])
			if err != nil {
				return usage(err)
			}
			m, err := backup.Verify(cmd.Context(), place)
			if err != nil {
				return err
			}
			fmt.Fprintf(k.stdout, "The backup is complete. It has %d keys in %d partitions, from %s.\n", m.Keys(), m.Partitions, m.Files[0].Taken.Local().Format("2006-01-02 15:04:05"))
			return nil
		},
	})
	return cmd
}

func (k *kvctl) restoreCommand() *cobra.Command {
	var again bool
	cmd := &cobra.Command{
		Use:   "restore DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Write the keys of a backup into an empty cluster of any size",
		Args:  named("DIRECTORY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			place, err := k.placeToRead(args[0])
			if err != nil {
				return usage(err)
			}
			return k.withBackup(func(c *client.Client) error {
				done, err := backup.Restore(cmd.Context(), c, place, again)
				if done != (backup.Restored{}) {
					fmt.Fprintf(k.stdout, "%d keys restored, %d existed already, %d had expired\n", done.Written, done.Kept, done.Expired)
				}
				return err
			})
		},
	}
	cmd.Flags().BoolVar(&again, "continue", false, "continue a restore that was interrupted; keys that exist stay as they are")
	return cmd
}

// placeToRead returns the place of an existing backup.
func (k *kvctl) placeToRead(name string) (backup.Place, error) {
	if place, ok := backup.Misplaced(name); ok {
		fmt.Fprintf(k.stderr, "kvctl: warning: this backup is on this machine, in %q: move it to the place that was meant\n", place)
		return place, nil
	}
	return backup.PlaceAt(name, k.getenv)
}

// withBackup calls do with a client. --timeout limits each request.
func (k *kvctl) withBackup(do func(*client.Client) error) error {
	c, err := k.newClient(k.timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := do(c); errors.Is(err, api.ErrForbidden) {
		return fmt.Errorf("a backup needs a user with rights for all keys: %w", err)
	} else if err != nil {
		return err
	}
	return nil
}
