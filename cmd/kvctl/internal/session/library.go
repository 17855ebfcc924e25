package session

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// An application that imports clusterkit alone has nodes, partitions and moves, but no store.
// All paths of the store belong to the application there, so kvctl must not send requests to them.
// db.go has the commands that use its DB instead.

// These reasons for [Session.NeedStore] tell the user what to do without the store.
const (
	NoKeys  = "The application stores its own data, so use its own API. With NewDB, kvctl get, scan, count, backup and restore work. kvctl locate KEY shows which nodes hold a key"
	NoUsers = "There are no users: set JOIN_TOKEN to the application's Token, if it has one"
)

// storeCheckTimeout limits the wait for a node that says whether it has the store.
const storeCheckTimeout = 500 * time.Millisecond

// NeedStore makes commands fail with the reason if the cluster has no store. It includes the
// subcommands of a command that does nothing itself, such as "user".
func (k *Session) NeedStore(reason string, commands ...*cobra.Command) []*cobra.Command {
	for _, cmd := range commands {
		if cmd.RunE == nil {
			k.NeedStore(reason, cmd.Commands()...)
			continue
		}
		cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
			if err := k.check(); err != nil {
				return err
			}
			if !k.LacksStore(cmd.Context()) {
				return nil
			}
			return fmt.Errorf("%q needs the key-value store, but this cluster runs a library-only application. %s", cmd.CommandPath(), reason)
		}
	}
	return commands
}

// LacksStore reports whether the first node that answers has no store. Every node answers /livez
// without credentials.
func (k *Session) LacksStore(ctx context.Context) bool {
	return k.lacksStoreWithin(ctx, min(storeCheckTimeout, k.Timeout/4))
}

func (k *Session) lacksStoreWithin(ctx context.Context, timeout time.Duration) bool {
	transport := &http.Transport{DialContext: k.Dial, DisableKeepAlives: true}
	defer transport.CloseIdleConnections()
	scheme, err := k.prepareProbe(transport)
	if err != nil {
		return false // the command itself reports a missing or invalid token
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var lacks bool
	var first sync.Once
	var asking sync.WaitGroup
	for _, addr := range k.Endpoints {
		asking.Go(func() {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+addr+"/livez", http.NoBody)
			if err != nil {
				return
			}
			resp, err := transport.RoundTrip(req)
			if err != nil {
				return
			}
			defer resp.Body.Close()
			first.Do(func() { lacks = withoutStore(resp) })
			cancel()
		})
	}
	asking.Wait()
	return lacks
}

// prepareProbe makes the transport use TLS if the endpoints require it, and returns the URL scheme.
func (k *Session) prepareProbe(transport *http.Transport) (scheme string, err error) {
	nodes := k.Nodes()
	if !nodes.RequireTLS {
		return "http", nil
	}
	env := k.Environment()
	env.Warn = func(string) {} // the command prints the same warnings when it logs in
	login, err := env.Login(nodes)
	if err != nil {
		return "", err
	}
	return login.Prepare(transport)
}

// withoutStore reports whether a response is from an application that imports clusterkit alone.
func withoutStore(resp *http.Response) bool {
	return resp.Header.Get(protocol.StoreHeader) == protocol.NoStore
}
