package route

import (
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// ErrNoMap returns the error for a request that arrives while the node has no map.
func ErrNoMap(c interface{ CheckMajority() error }) error {
	if err := c.CheckMajority(); err != nil {
		return api.Errorf(api.CodeUnavailable, "this node has no cluster map yet: %v", err)
	}
	return api.Errorf(api.CodeUnavailable, "this node has no cluster map yet: retry, or use another node")
}

// ErrNotPrimary returns the error for a request that has reached another node than its primary, and must
// not be forwarded. It names the primary.
func ErrNotPrimary(primary *clusterkit.Node) error {
	return api.ErrNotPrimary.With("primary", primary.ID).With("address", primary.IP)
}

// unavailable returns [api.ErrUnavailable] with the text of err. It tells the client that nothing was executed.
func unavailable(err error) error { return api.Errorf(api.CodeUnavailable, "%v", err) }

// MetadataError returns an error from a change of the cluster's metadata as one of
// package api.
func MetadataError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, clusterkit.ErrUnknown):
		return api.Errorf(api.CodeOutcomeUnknown, "the setting may have changed, or may still change: %v", err)
	case errors.Is(err, clusterkit.ErrRefused):
		return api.Errorf(api.CodeConflict, "%v", err)
	default:
		return api.Errorf(api.CodeUnavailable, "nothing was changed: %v", err)
	}
}

// errNoResponse returns the error for a request that may have reached the primary.
func errNoResponse(addr string, writes bool) error {
	if writes {
		return api.Errorf(api.CodeOutcomeUnknown, "the primary at %s did not answer; the write may or may not have been executed", addr)
	}
	return &peer.NotExecuted{Cause: fmt.Errorf("the primary at %s did not answer", addr)}
}

// remoteError converts the error in the response of another node. If that node was not the primary or was
// unavailable, it has executed nothing. The result is then [peer.NotExecuted], so the call retries.
func remoteError(err error) error {
	if txn.IsBehindLarge(err) || api.IsValueLost(err) {
		return err // it must reach the client's node as it is
	}
	if errors.Is(err, api.ErrNotPrimary) || errors.Is(err, api.ErrUnavailable) {
		return &peer.NotExecuted{Cause: err}
	}
	return err
}

// finalError converts the error of a call's last attempt into one of package api.
func finalError(err error) error {
	if errors.Is(err, engine.ErrNotServing) || errors.As(err, new(*peer.NotExecuted)) {
		return api.Errorf(api.CodeUnavailable, "the primary changed or did not answer, and the request was not executed: %v", err)
	}
	return err
}
