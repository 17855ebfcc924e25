package keys

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) countCommand() *cobra.Command {
	var keys client.Range
	cmd := &cobra.Command{
		Use:     "count [PREFIX]",
		Short:   "Print the number of all keys, or of those with a prefix",
		Long:    "Print the number of all keys, or of those with a prefix.\n--timeout limits each request, not the whole count.",
		Example: "  kvctl count user:\n  kvctl count --start log/2025 --end log/2026",
		Args:    session.Optional("PREFIX"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				keys.Prefix = args[0]
			}
			c, err := k.NewClient(k.Timeout)
			if err != nil {
				return err
			}
			defer c.Close()
			n, err := c.Count(cmd.Context(), keys)
			if err == nil {
				_, err = fmt.Fprintln(k.Stdout, n)
			}
			return rangeError(err)
		},
	}
	boundFlags(cmd, &keys.Start, &keys.End)
	return cmd
}
