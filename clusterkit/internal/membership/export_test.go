package membership

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// AskToJoin makes one attempt to join at an address.
func AskToJoin(ctx context.Context, dial peer.DialFunc, addr string, request joining.JoinRequest) error {
	j := joiner{client: peer.NewClient(dial, nil), addrs: []string{addr}, request: request}
	_, err := j.attempt(ctx)
	return err
}
