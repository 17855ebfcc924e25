package archive

import (
	"context"
	"fmt"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// MaxTokensAbove is the highest value of [RestoreOptions.TokensAbove].
const MaxTokensAbove uint64 = (topology.MaxRaisedEpoch - topology.EpochMargin) << kvwire.LockTokenLSNBits

// NoTokensWarning is for a backup whose [Manifest.Epoch] is 0.
var NoTokensWarning = fmt.Sprintf("this backup is from an earlier release, and does not record the highest fencing token. After a restore, fencing tokens begin above %d. If another system has seen a higher one, restore with --tokens-above TOKEN, which also works with --continue", uint64(topology.EpochMargin)<<kvwire.LockTokenLSNBits)

func highestEpoch(ctx context.Context, c Cluster) (epoch uint64, err error) {
	status, err := c.Client.Status(ctx)
	if err != nil {
		return 0, err
	}
	for _, p := range status.Partitions {
		epoch = max(epoch, p.Epoch)
	}
	return epoch, nil
}

// continueTokens raises the epochs of all partitions above those of the old cluster. A lock may
// be in another partition than before, so the highest epoch counts for all.
func continueTokens(ctx context.Context, c Cluster, m Manifest, o RestoreOptions) error {
	if m.Epoch == 0 && o.TokensAbove == 0 {
		o.Warn(NoTokensWarning)
	}
	epoch := max(m.Epoch, o.TokensAbove>>kvwire.LockTokenLSNBits)
	if epoch > topology.MaxRaisedEpoch-topology.EpochMargin {
		return fmt.Errorf(`%s says "epoch": %d, which no cluster can continue: remove that field, and use --tokens-above`, manifestName, epoch)
	}
	if err := c.Call(ctx, http.MethodPut, kvwire.PathMinEpoch, kvwire.MinEpoch{MinEpoch: epoch + topology.EpochMargin}, nil); err != nil {
		return fmt.Errorf("advance the fencing tokens: %w", err)
	}
	return nil
}
