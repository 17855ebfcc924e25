package route

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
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
