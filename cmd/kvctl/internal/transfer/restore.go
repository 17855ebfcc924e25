package transfer

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/transfer/backup"
)

func (k *kvctl) restoreCommand() *cobra.Command {
	o := backup.RestoreOptions{Warn: k.Environment().Warn}
	cmd := &cobra.Command{
		Use:   "restore DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Write the keys of a backup into an empty cluster of any size",
		Long: `Write the keys of a backup into an empty cluster of any size.
The tokens of locks continue above those of the old cluster. --users also creates its users.`,
		Args: session.NotACommand(session.Named("DIRECTORY")),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.TokensAbove > backup.MaxTokensAbove {
				return session.Usage(fmt.Errorf("--tokens-above is %d: use the token of a lock, at most %d", o.TokensAbove, backup.MaxTokensAbove))
			}
			place, err := k.placeToRead(args[0])
			if err != nil {
				return session.Usage(err)
			}
			return k.withBackup(cmd.Context(), func(c backup.Cluster) error {
				done, err := backup.Restore(cmd.Context(), c, place, o)
				if done.Users+done.KeptUsers > 0 {
					fmt.Fprintf(k.Stdout, "%d users restored, %d existed already\n", done.Users, done.KeptUsers)
				}
				if done.Written+done.Kept+done.Expired > 0 {
					fmt.Fprintf(k.Stdout, "%d keys restored, %d existed already, %d had expired\n", done.Written, done.Kept, done.Expired)
				}
				return err
			})
		},
	}
	cmd.Flags().BoolVar(&o.Continue, "continue", false, "continue a restore that was interrupted; keys that exist stay as they are")
	cmd.Flags().BoolVar(&o.Users, "users", false, "also create the users of a backup that was made with --users; needs the role admin")
	cmd.Flags().Uint64Var(&o.TokensAbove, "tokens-above", 0, "the highest token of a lock that other systems have seen, if the backup is too old to know it")
	return cmd
}
