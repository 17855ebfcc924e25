package migrations

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// Limits returns the function from which the engine takes the limits for copies. own are those of
// this node, which also apply without a map.
func Limits(own migration.Settings, log *slog.Logger) func(*clusterkit.Map) migration.Settings {
	limits := migration.Limits(own, log)
	return func(m *clusterkit.Map) migration.Settings {
		if m == nil {
			return own
		}
		return limits(m.Metadata)
	}
}

// throttleOf returns the throttle that was set for the whole cluster, or nil if none is in force.
func throttleOf(m *clusterkit.Map) *api.Throttle {
	if m == nil {
		return nil
	}
	override, _ := migration.OverrideIn(m.Metadata) // an invalid one is not in force
	if override == nil {
		return nil
	}
	return &api.Throttle{BytesPerSecond: override.BytesPerSecond, Copies: override.Copies}
}

func overrideOf(t api.Throttle) migration.Override {
	return migration.Override{BytesPerSecond: t.BytesPerSecond, Copies: t.Copies}
}

// Throttle changes the throttle for copies on all nodes of the cluster. Fields
// that are not set in change keep their values.
func (s *Service) Throttle(ctx context.Context, change api.Throttle) error {
	if err := checkThrottle(change); err != nil {
		return api.Errorf(api.CodeBadRequest, "%v", err)
	}
	m := s.core.Cluster.Map()
	if m == nil {
		return route.ErrNoMap(s.core.Cluster)
	}
	// If the current value cannot be decoded, it is replaced.
	before, _ := migration.OverrideIn(m.Metadata)
	value, err := json.Marshal(overrideOf(change).After(before))
	if err != nil {
		return err
	}
	return route.MetadataError(s.core.Cluster.SetMetadata(ctx, migration.OverrideKey, string(value)))
}

// ResetThrottle removes the cluster's throttle. Each node then uses its own
// settings.
func (s *Service) ResetThrottle(ctx context.Context) error {
	return route.MetadataError(s.core.Cluster.DeleteMetadata(ctx, migration.OverrideKey))
}

// checkThrottle returns an error that names the first field that cannot be used.
func checkThrottle(t api.Throttle) error { return overrideOf(t).Check() }

// DecodeThrottle decodes a throttle from JSON. It refuses unknown fields and
// values that cannot be used.
func DecodeThrottle(b []byte) (t api.Throttle, err error) {
	if err := api.Unmarshal(b, &t); err != nil {
		return api.Throttle{}, fmt.Errorf(`%w: send {"bytes_per_second":33554432,"copies":2}, or one of these fields`, err)
	}
	return t, checkThrottle(t)
}
