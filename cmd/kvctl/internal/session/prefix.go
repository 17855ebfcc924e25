package session

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// TakePrefix lets a command take a prefix as --prefix or as its only argument, and stores it in prefix.
// The command's own Args, if it has any, then check only its other flags.
func TakePrefix(cmd *cobra.Command, prefix *string) {
	cmd.Flags().StringVar(prefix, "prefix", "", "key prefix to match; equivalent to the PREFIX argument")
	checkFlags := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if err := Optional("PREFIX")(cmd, args); err != nil {
			return err
		}
		if len(args) == 1 {
			if cmd.Flags().Changed("prefix") {
				return fmt.Errorf("the prefix is given twice, as --prefix %q and as the argument %q: use only one of them", *prefix, args[0])
			}
			*prefix = args[0]
		}
		if checkFlags == nil {
			return nil
		}
		return checkFlags(cmd, args)
	}
}

// WarnOfPattern tells the user that a prefix such as user:* is taken literally. A command calls it when
// it has found no keys, or cannot know whether it will.
func (k *Session) WarnOfPattern(prefix string) {
	if strings.Contains(prefix, "*") {
		k.Notices.Printf(`a prefix is not a pattern, so %q selects only keys that contain the "*" itself: omit it`, prefix)
	}
}
