package keys

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// boundFlags adds the flags for the bounds of a range.
func boundFlags(cmd *cobra.Command, start, end *string) {
	cmd.Flags().StringVar(start, "start", "", "start of the key range (inclusive)")
	cmd.Flags().StringVar(end, "end", "", "end of the key range (exclusive)")
}

// rangeError makes a bound that is too long a usage error.
func rangeError(err error) error {
	if errors.Is(err, api.ErrTooLarge) {
		return session.Usage(err)
	}
	return err
}
