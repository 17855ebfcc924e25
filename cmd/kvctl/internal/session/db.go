package session

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"iter"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// storeFlags are the flags that a DB rejects, each with the reason.
var storeFlags = []struct{ name, reason string }{
	{"db", "has no numbered databases"},
	{"reverse", "scans only in ascending order"},
	{"newer", "scans without snapshots"},
	{"split-transactions", "has no transactions"},
	{"users", "has no users"},
	{"tokens-above", "has no locks"},
}

var errNoDB = errors.New("this cluster runs a library-only application that does not use NewDB, or whose release cannot serve this command. Use its own API")

// NeedStoreOrDB is like [Session.NeedStore], for commands that also work with the DB of a library application.
func (k *Session) NeedStoreOrDB(commands ...*cobra.Command) []*cobra.Command {
	for _, cmd := range commands {
		cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
			if err := k.check(); err != nil {
				return err
			}
			k.UsesDB = k.lacksStoreWithin(cmd.Context(), k.Timeout/4) // a distant DB must not pass for the store
			for _, flag := range storeFlags {
				if k.UsesDB && cmd.Flags().Changed(flag.name) {
					return Usage(fmt.Errorf("omit --%s: this cluster runs a library-only application, and a DB %s", flag.name, flag.reason))
				}
			}
			return nil
		}
	}
	return commands
}

// KeyReader reads the keys of the store or of a DB.
type KeyReader interface {
	Get(ctx context.Context, key string) (client.Value, error)
	Scan(ctx context.Context, prefix string, o client.ScanOptions) iter.Seq2[client.Item, error]
	Count(ctx context.Context, keys client.Range) (int64, error)
}

// WithReader calls do with a reader for a command of [Session.NeedStoreOrDB]. The timeout applies to each request.
func (k *Session) WithReader(ctx context.Context, do func(KeyReader) error) error {
	if k.UsesDB {
		return k.AsAdmin(ctx, func(_ context.Context, a *Admin) error { return do(k.NewDB(a)) })
	}
	c, err := k.NewClient(k.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	return do(c)
}

// NewDB returns a client for the DB of a library application. The timeout applies to each request.
func (k *Session) NewDB(a *Admin) *bulk.DB {
	return &bulk.DB{Call: func(ctx context.Context, path string, request, response any) error {
		var body bytes.Buffer
		if err := gob.NewEncoder(&body).Encode(request); err != nil {
			return err
		}
		if body.Len() > protocol.MaxDBRequestBytes {
			return api.Errorf(api.CodeTooLarge, "it is larger than an item of a DB can be")
		}
		ctx, cancel := context.WithTimeout(ctx, k.Timeout)
		defer cancel()
		withoutDB := map[string]bool{}
		return a.retry(ctx, func(addr string) error {
			attempt, cancel := context.WithTimeout(ctx, max(AdminAttempt, k.Timeout/2))
			defer cancel()
			err := a.askDB(attempt, addr, path, body.Bytes(), response)
			if errors.Is(err, errNoDB) {
				withoutDB[addr] = true
				if len(withoutDB) < len(a.Endpoints()) { // another node may be upgraded already
					return retryable{err}
				}
			}
			return err
		})
	}}
}

// askDB makes one attempt at a node. It asks /livez first, because on a node without the route, the
// request would reach the application's own handlers.
func (a *Admin) askDB(ctx context.Context, addr, path string, body []byte, response any) error {
	_, err := a.Ask(ctx, addr, http.MethodGet, "/livez", nil, decoder(func(header http.Header, _ []byte) error {
		if header.Get(protocol.DBHeader) == "" {
			return errNoDB
		}
		return nil
	}))
	if err != nil {
		return err
	}
	_, err = a.Ask(ctx, addr, http.MethodPost, path, body, decoder(func(_ http.Header, encoded []byte) error {
		return gob.NewDecoder(bytes.NewReader(encoded)).Decode(response)
	}))
	return err
}
