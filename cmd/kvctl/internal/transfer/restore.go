package transfer

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

func (k *kvctl) restoreCommand() *cobra.Command {
	o := archive.RestoreOptions{Warn: k.Environment().Warn}
	o.Announce = func(moment time.Time) {
		fmt.Fprintf(k.Stdout, "Restoring the store as it was at %s.\n", archive.FormatMoment(moment))
	}
	var until string
	cmd := &cobra.Command{
		Use:   "restore DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Restore a backup into an empty cluster, or recover a deleted prefix",
		Long: `Restore a backup into an empty cluster of any size. Lock fencing tokens continue above those
of the original cluster. Add --users to restore users too.

A continuous backup is restored as of its last cut, or with --until as of the last cut before that time.
Write the time like 14:30, "yesterday 2:30pm", "2027-01-10 14:30:05", 2027-01-10T14:30:05+01:00 or
"10m ago". Without a zone, it is local time. kvctl backup verify lists the moments that can be restored.

Use --prefix to undo kvctl del --prefix in a live cluster. This restores only the keys with that
prefix, in database 0 or the one selected by --db. It never overwrites a key, and it skips locks.
A key that exists when the restore reaches it is left to the application.

The command fails before it writes if the backup lacks corrupted keys, if it was made with
--split-transactions, if the prefix includes object timers, or if the target is a library application's
DB, and the backup has collections, TTLs or other databases than 0. --allow-partial restores the rest.

If the cluster rejects a key, the other keys are still restored. The command then fails and names it.`,
		Example: "  kvctl restore /backups/monday --users\n  kvctl restore /backups/monday --prefix user/\n  kvctl restore s3://backups/shop --until 14:30 --prefix user/",
		Args:    session.NotACommand(session.Named("DIRECTORY")),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.TokensAbove > archive.MaxTokensAbove {
				return session.Usage(fmt.Errorf("--tokens-above is %d: use a fencing token, at most %d", o.TokensAbove, archive.MaxTokensAbove))
			}
			if err := checkPrefixFlags(cmd, o); err != nil {
				return session.Usage(err)
			}
			if err := session.NotEmpty(cmd.Flags(), "until"); err != nil {
				return session.Usage(err)
			}
			o.Keys.Database = k.Database.Number
			place, err := k.placeToRead(args[0])
			if err != nil {
				return session.Usage(err)
			}
			connect := k.withBackup
			if o.Keys.Prefix != "" {
				connect = k.withCluster // the user needs no permissions for other keys
			}
			return connect(cmd.Context(), func(c archive.Cluster) error {
				if o.Until, err = k.resolveUntil(cmd.Context(), until, c, o.Continue); err != nil {
					return err
				}
				done, err := archive.Restore(cmd.Context(), c, place, o)
				if done.Users+done.KeptUsers > 0 {
					fmt.Fprintf(k.Stdout, "%d users restored, %d existed already\n", done.Users, done.KeptUsers)
				}
				if done.Written+done.Kept+done.Expired > 0 || err == nil && o.Keys.Prefix != "" {
					fmt.Fprintf(k.Stdout, "%d keys restored, %d existed already, %d had expired\n", done.Written, done.Kept, done.Expired)
				}
				if errors.Is(err, archive.ErrNoMatch) {
					k.WarnOfPattern(o.Keys.Prefix)
				}
				return err
			})
		},
	}
	cmd.Flags().StringVar(&until, "until", "", "restore a continuous backup as of the last cut before this time, such as 14:30 or \"10m ago\"")
	cmd.Flags().BoolVar(&o.Continue, "continue", false, "resume an interrupted restore, keeping existing keys")
	cmd.Flags().BoolVar(&o.AllowPartial, "allow-partial", false, "restore although data is missing, or transactions may be partial")
	cmd.Flags().BoolVar(&o.Users, "users", false, "restore users from a backup made with --users (requires the admin role)")
	cmd.Flags().Uint64Var(&o.TokensAbove, "tokens-above", 0, "highest fencing token that other systems have seen, if it is newer than the backup")
	cmd.Flags().StringVar(&o.Keys.Prefix, "prefix", "", "restore only missing keys with this prefix; the cluster can be in use")
	cmd.Flags().Var(&k.Database, "db", "database to restore with --prefix")
	return cmd
}

// checkPrefixFlags checks the flags that select keys. An unset variable in a script must not widen the restore.
// With quotes it leaves an empty value, and without them the next flag becomes the value.
func checkPrefixFlags(cmd *cobra.Command, o archive.RestoreOptions) error {
	flags := cmd.Flags()
	name, _, _ := strings.Cut(o.Keys.Prefix, "=")
	isFlag := strings.HasPrefix(name, "--") && flags.Lookup(name[2:]) != nil
	switch {
	case !flags.Changed("prefix") && flags.Changed("db"):
		return errors.New("--db needs --prefix: a full restore writes all databases")
	case !flags.Changed("prefix"):
		return nil
	case o.Keys.Prefix == "" || isFlag:
		return fmt.Errorf("--prefix is %q, and nothing was restored: give it a value", o.Keys.Prefix)
	case o.Users || o.TokensAbove != 0:
		return errors.New("--prefix restores only keys: omit --users and --tokens-above")
	}
	return nil
}
