package main

import (
	"context"
	"net/http"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// accepted returns the first of the logins that a node accepts. It asks all endpoints at once.
func (k *kvctl) accepted(ctx context.Context, logins ...identity.Login) (identity.Login, bool) {
	ctx, cancel := context.WithTimeout(ctx, k.timeout/3) // a node may hang
	defer cancel()
	found := make(chan identity.Login, len(k.endpoints))
	var asking sync.WaitGroup
	for _, addr := range k.endpoints {
		ask := func(ctx context.Context, a *admin) error {
			_, err := a.ask(ctx, addr, http.MethodGet, "/cluster", nil, nil)
			return err
		}
		asking.Go(func() {
			for _, login := range logins {
				if ctx.Err() == nil && k.withLogin(ctx, login, ask) == nil {
					found <- login
					cancel()
				}
			}
		})
	}
	asking.Wait()
	close(found)
	login, ok := <-found
	return login, ok
}
