package keys

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) batchCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "batch",
		Short: "Run a transaction from a JSON batch on standard input",
		Long: `Run a JSON batch from standard input as one atomic transaction, and print the results.

The format is the same as in the HTTP API: use key and value for text, or key_base64 and
value_base64 for binary data. A batch can span partitions. If any condition or check fails,
nothing is written.`,
		Example: `  echo '{"commands":[{"op":"increment","key":"ann","delta":-5},{"op":"increment","key":"bob","delta":5}]}' | kvctl batch`,
		Args:    session.Named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			input, err := k.readInput(cmd.Context(), api.MaxLargeBatchJSON)
			if err != nil {
				return fmt.Errorf("read the batch from standard input: %w", err)
			}
			if input, err = cli.DecodeText(input); err != nil {
				return session.Usage(fmt.Errorf("standard input: %w", err))
			}
			if err := httpkit.CheckLists(input, api.MaxLargeBatchCommands); err != nil {
				return session.Usage(err)
			}
			var b api.Batch
			if err := json.Unmarshal(input, &b); err != nil {
				return fmt.Errorf("%w: standard input is not a valid JSON batch: %w", session.ErrUsage, err)
			}
			if b.ID != nil {
				return fmt.Errorf("%w: id: omit it, kvctl generates one", session.ErrUsage)
			}
			return k.WithClient(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				results, err := c.Batch(ctx, b.Commands...)
				if err != nil {
					return err
				}
				return k.PrintJSON(api.BatchAnswer{Results: results})
			})
		},
	}
}
