package connect

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// Nodes are the HTTP endpoints of a command, with its timeout.
type Nodes struct {
	Endpoints []string
	// RequireTLS is set if the user gave the endpoints as https:// URLs.
	RequireTLS bool
	Timeout    time.Duration
	// Dial opens the connections. Default: TCP.
	Dial identity.DialFunc
}

// Accepted returns the first of the logins that a node accepts. It asks all endpoints at once.
func (n Nodes) Accepted(ctx context.Context, logins ...identity.Login) (identity.Login, bool) {
	ctx, cancel := context.WithTimeout(ctx, n.Timeout/3) // a node may hang
	defer cancel()
	found := make(chan identity.Login, len(n.Endpoints))
	var asking sync.WaitGroup
	for _, addr := range n.Endpoints {
		asking.Go(func() {
			for _, login := range logins {
				if status, _ := login.TryWith(ctx, n.Dial, addr); status == http.StatusOK {
					found <- login
					cancel()
					return
				}
			}
		})
	}
	asking.Wait()
	close(found)
	login, ok := <-found
	return login, ok
}
