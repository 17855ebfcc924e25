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
		Use:   "count [PREFIX]",
		Short: "Count keys, optionally by prefix or range",
		Long: `Count keys, optionally by prefix or range.

--timeout applies to each request, not to the whole count.`,
		Example: "  kvctl count user:\n  kvctl count --prefix log/ --end log/2026",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var n int64
			err := k.WithReader(cmd.Context(), func(r session.KeyReader) (err error) {
				n, err = r.Count(cmd.Context(), keys)
				return err
			})
			if err != nil {
				return rangeError(err)
			}
			if n == 0 {
				k.WarnOfPattern(keys.Prefix)
			}
			_, err = fmt.Fprintln(k.Stdout, n)
			return err
		},
	}
	session.TakePrefix(cmd, &keys.Prefix)
	boundFlags(cmd, &keys.Start, &keys.End)
	return cmd
}
