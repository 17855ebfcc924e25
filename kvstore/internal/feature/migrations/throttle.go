package migrations

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
)

// throttleKey is the metadata key of the throttle for all nodes of the cluster.
const throttleKey = "kvstore/migration"

// limits holds this node's own limits for copies. The throttle of the cluster
// replaces them.
type limits struct {
	own migration.Settings
	log *slog.Logger
	// refused is the last throttle that was reported as invalid.
	refused atomic.Pointer[string]
}

// Limits returns the function from which the engine takes the limits for copies. own are those of
// this node.
func Limits(own migration.Settings, log *slog.Logger) func(*clusterkit.Map) migration.Settings {
	l := &limits{own: own, log: log}
	return l.of
}

// of returns the limits that a map sets. Without a map these are the node's own.
func (l *limits) of(m *clusterkit.Map) migration.Settings {
	override, err := throttleOf(m)
	if err == nil && override != nil {
		return overridden(l.own, *override)
	}
	if err != nil {
		value := m.Metadata[throttleKey]
		if last := l.refused.Swap(&value); last == nil || *last != value {
			l.log.Error("the migration throttle of the cluster is invalid; this node uses its own settings", "key", throttleKey, "err", err)
		}
	}
	return l.own
}

// throttleOf returns the throttle that was set for the whole cluster, or nil. During an
// upgrade, it can have fields that this program does not know.
func throttleOf(m *clusterkit.Map) (*api.Throttle, error) {
	if m == nil {
		return nil, nil
	}
	value, ok := m.Metadata[throttleKey]
	if !ok {
		return nil, nil
	}
	var t api.Throttle
	if err := json.Unmarshal([]byte(value), &t); err != nil {
		return nil, err
	}
	if err := CheckThrottle(t); err != nil {
		return nil, err
	}
	return &t, nil
}

// Throttle changes the throttle for copies on all nodes of the cluster. Fields
// that are not set in change keep their values.
func (s *Service) Throttle(ctx context.Context, change api.Throttle) error {
	if err := CheckThrottle(change); err != nil {
		return api.Errorf(api.CodeBadRequest, "%v", err)
	}
	if change.P99Multiple != nil { //nolint:staticcheck // old clients send it
		s.core.Log.Warn("p99_multiple has no effect: limit copies with bytes_per_second")
		if change.BytesPerSecond == nil && change.Copies == nil {
			return nil
		}
	}
	m := s.core.Cluster.Map()
	if m == nil {
		return route.ErrNoMap(s.core.Cluster)
	}
	// If the current value cannot be decoded, it is replaced.
	before, err := throttleOf(m)
	if err != nil || before == nil {
		before = &api.Throttle{}
	}
	value, err := json.Marshal(mergeThrottles(*before, change))
	if err != nil {
		return err
	}
	return route.MetadataError(s.core.Cluster.SetMetadata(ctx, throttleKey, string(value)))
}

// ResetThrottle removes the cluster's throttle. Each node then uses its own
// settings.
func (s *Service) ResetThrottle(ctx context.Context) error {
	return route.MetadataError(s.core.Cluster.DeleteMetadata(ctx, throttleKey))
}

// CheckThrottle returns an error that names the first field that cannot be used.
func CheckThrottle(t api.Throttle) error {
	s := overridden(migration.Defaults(), t)
	return s.Check()
}

// overridden returns the settings with the fields that t sets.
func overridden(s migration.Settings, t api.Throttle) migration.Settings {
	if t.BytesPerSecond != nil {
		s.BytesPerSecond = *t.BytesPerSecond
	}
	if t.Copies != nil {
		s.Copies = *t.Copies
	}
	return s
}

// mergeThrottles returns t with the fields that change sets.
func mergeThrottles(t, change api.Throttle) api.Throttle {
	if change.BytesPerSecond != nil {
		t.BytesPerSecond = change.BytesPerSecond
	}
	if change.Copies != nil {
		t.Copies = change.Copies
	}
	return t
}

// DecodeThrottle decodes a throttle from JSON. It refuses unknown fields and
// values that cannot be used.
func DecodeThrottle(b []byte) (t api.Throttle, err error) {
	if err := api.Unmarshal(b, &t); err != nil {
		return api.Throttle{}, fmt.Errorf(`%w: send {"bytes_per_second":33554432,"copies":2}, or one of these fields`, err)
	}
	return t, CheckThrottle(t)
}
