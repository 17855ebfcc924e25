package clusterview

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Cluster is the cluster that a view follows, or has followed. It is immutable.
type Cluster struct {
	// UUID is "" until an endpoint has named its cluster.
	UUID string
	// conflict is the error for all requests while the endpoints lead to different clusters.
	conflict error

	followed context.Context
	leave    context.CancelCauseFunc
}

func newCluster() *Cluster {
	followed, leave := context.WithCancelCause(context.Background())
	return &Cluster{followed: followed, leave: leave}
}

// Followed returns a context that ends when the view switches to another cluster. Its cause names both.
func (c *Cluster) Followed() context.Context { return c.followed }

// SameAs returns an error if work that began in an earlier cluster cannot continue in c. earlier may be nil.
func (c *Cluster) SameAs(earlier *Cluster) error {
	if earlier == nil || earlier.UUID == "" || c.UUID == "" || earlier.UUID == c.UUID {
		return nil
	}
	return errSwitched(earlier.UUID, c.UUID)
}

func errSwitched(from, to string) error {
	return otherCluster(api.CodeConflict, "the operation began in cluster %s, but the endpoints now lead to cluster %s", from, to)
}

func otherCluster(code api.Code, format string, args ...any) error {
	return api.Errorf(code, format, args...).With("reason", api.ReasonOtherCluster)
}

// RejectionIn returns the error with which this package has kept a request from the wrong cluster, or nil
// if err has another cause. A rejected request was not executed.
func RejectionIn(err error) *api.Error {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Details["reason"] == api.ReasonOtherCluster {
		return e
	}
	return nil
}

// IsFinal reports whether err is a rejection after which a retry cannot help.
func IsFinal(err error) bool {
	rejection := RejectionIn(err)
	return rejection != nil && rejection.Code == api.CodeConflict
}

type pinKey struct{}

// pinOf returns where a context keeps its cluster, or nil.
func pinOf(ctx context.Context) *atomic.Pointer[Cluster] {
	pin, _ := ctx.Value(pinKey{}).(*atomic.Pointer[Cluster])
	return pin
}

// Pin returns a context whose requests must all use one cluster: the first that responds to one of them.
// If ctx is already such a context, Pin returns it.
func Pin(ctx context.Context) context.Context {
	if pinOf(ctx) != nil {
		return ctx
	}
	return context.WithValue(ctx, pinKey{}, new(atomic.Pointer[Cluster]))
}

// Unpin undoes [Pin]. An application that gets the context may use it with the client of another cluster.
func Unpin(ctx context.Context) context.Context { return context.WithValue(ctx, pinKey{}, nil) }

// Pinned returns the cluster to which a context is pinned, or nil.
func Pinned(ctx context.Context) *Cluster {
	if pin := pinOf(ctx); pin != nil {
		return pin.Load()
	}
	return nil
}

// Bind makes c the cluster of a context from [Pin], unless that already has one.
func (c *Cluster) Bind(ctx context.Context) {
	if pin := pinOf(ctx); pin != nil && c.UUID != "" {
		pin.CompareAndSwap(nil, c)
	}
}
