package compare

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/peer"
)

// IsCorrupt reports whether another node knows that its replica is corrupt. Releases up to 0.5.0 have
// no RPC for that, but they reject every request for the digest of such a replica.
func (c *Comparer) IsCorrupt(ctx context.Context, id uint32, replica clusterkit.Member) (bool, error) {
	node := c.opts.Node.Map().Node(replica.Node)
	if node == nil {
		return false, errNoCopy
	}
	_, err := digestCall.Call(ctx, c.opts.Client, node.IP, digestRequest{Partition: id, Member: partition.Member(replica)})
	switch peer.StatusOf(err) {
	case http.StatusConflict:
		return true, nil
	case http.StatusGone: // the replica is past the start of the log
		return false, nil
	default:
		return false, err
	}
}
