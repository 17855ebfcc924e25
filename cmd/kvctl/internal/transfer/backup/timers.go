package backup

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// TimersRun reports whether the cluster has objects whose timers are not paused. A timer changes two
// partitions, which a backup copies at different moments. After an error, the result is false.
func TimersRun(ctx context.Context, c *client.Client) bool {
	for _, err := range c.Scan(ctx, api.ObjectPrefix, client.ScanOptions{PageItems: 1, KeysOnly: true}) {
		if err != nil {
			return false
		}
		_, err = c.Get(ctx, api.TimersPausedKey)
		return errors.Is(err, api.ErrNotFound)
	}
	return false
}
