package membership

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
)

// AskToJoin makes one attempt to join at an address.
func AskToJoin(ctx context.Context, client *http.Client, addr string, request joining.JoinRequest) error {
	j := joiner{http: client, addrs: []string{addr}, request: request}
	_, err := j.attempt(ctx)
	return err
}
