package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// verifyFunc verifies one partition.
type verifyFunc func(ctx context.Context, partitionID string) (api.Verification, error)

// libraryVerifier returns the function for an application on the library alone. It first checks that
// the nodes have the route, because the request would otherwise reach the application.
func (k *kvctl) libraryVerifier(ctx context.Context, timeout time.Duration) (verifyFunc, error) {
	var pending moves
	err := k.WithAdmin(ctx, func(ctx context.Context, a *session.Admin) error {
		_, err := a.Call(ctx, http.MethodGet, "/moves", nil, &pending)
		return err
	})
	if err != nil {
		return nil, err
	}
	if pending.Throttle == nil {
		return nil, errors.New("this cluster runs a library-only application whose data the library cannot read: use NewDB or CopyPartitions in the application")
	}
	return func(ctx context.Context, partitionID string) (result api.Verification, err error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		err = k.AsAdmin(ctx, func(ctx context.Context, a *session.Admin) error {
			return a.CallSlow(ctx, http.MethodPost, "/clusterkit/verify?partition="+url.QueryEscape(partitionID), &result)
		})
		return result, err
	}, nil
}
