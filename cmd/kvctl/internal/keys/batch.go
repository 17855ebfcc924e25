package keys

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/internal/cli/setting"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) batchCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "batch",
		Short: "Execute a JSON batch from standard input atomically and print the results",
		Long: "Execute a JSON batch from standard input atomically and print the results.\n\n" +
			"The batch has the same format as in the HTTP API: text in key and value, binary data as base64 in\n" +
			"key_base64 and value_base64. The keys may be in any partitions. If a condition or a check fails,\n" +
			"nothing is written.",
		Example: `  echo '{"commands":[{"op":"increment","key":"ann","delta":-5},{"op":"increment","key":"bob","delta":5}]}' | kvctl batch`,
		Args:    session.Named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			input, err := k.readInput(cmd.Context(), api.MaxLargeBatchJSON)
			if err != nil {
				return fmt.Errorf("read the batch from standard input: %w", err)
			}
			input = []byte(setting.Text(input))
			if err := body.CheckLists(input, api.MaxLargeBatchCommands); err != nil {
				return session.Usage(err)
			}
			var b api.Batch
			if err := json.Unmarshal(input, &b); err != nil {
				return fmt.Errorf("%w: standard input is not a valid JSON batch: %w", session.ErrUsage, err)
			}
			if b.ID != nil {
				return fmt.Errorf("%w: id: leave it out, kvctl generates one", session.ErrUsage)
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
