package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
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

// Migrations returns the status of the copies that this node receives and
// sends.
func (n *Node) Migrations() api.Migrations {
	m := n.cluster.Map()
	override, _ := throttleOf(m) // an invalid one is not in force
	limits, garbage := n.CopyLimits(), n.storage.Garbage()
	out := api.Migrations{
		Node: n.id, Paused: m != nil && m.Paused, Migrations: []api.Migration{}, Giving: []api.Giving{},
		Garbage:  api.Garbage{Copies: garbage.Generations, DeletedKeys: garbage.Deleted, Reclaims: garbage.Reclaims},
		Throttle: api.ThrottleState{BytesPerSecond: limits.BytesPerSecond, Copies: limits.Copies, Override: override},
	}
	out.Throttle.Rate = limits.BytesPerSecond //nolint:staticcheck // old clients read it
	received, sent := n.Copies()
	for _, c := range received {
		out.Migrations = append(out.Migrations, api.Migration{
			Partition: partitionName(c.Partition), Node: c.Node, Source: c.Source, Phase: string(c.Phase), Waiting: c.Waiting,
			Bytes: c.Bytes, Total: c.Total, Resumed: c.Resumed, Rate: c.Rate, ETA: c.ETA.Seconds(), Behind: c.Behind,
			Reason: c.Reason, Seconds: c.Age.Seconds(), Failures: c.Failures,
		})
	}
	for _, g := range sent {
		out.Giving = append(out.Giving, api.Giving{Partition: partitionName(g.Partition), To: g.To, Bytes: g.Bytes, Seconds: g.Age.Seconds()})
	}
	return out
}

func partitionName(id uint32) string { return fmt.Sprintf("partition-%d", id) }

// Throttle changes the throttle for copies on all nodes of the cluster. Fields
// that are not set in change keep their values.
func (n *Node) Throttle(ctx context.Context, change api.Throttle) error {
	if err := CheckThrottle(change); err != nil {
		return api.Errorf(api.CodeBadRequest, "%v", err)
	}
	if change.P99Multiple != nil { //nolint:staticcheck // old clients send it
		n.log.Warn("p99_multiple has no effect: limit copies with bytes_per_second")
		if change.BytesPerSecond == nil && change.Copies == nil {
			return nil
		}
	}
	m := n.cluster.Map()
	if m == nil {
		return ErrNoMap(n.cluster)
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
	return MetadataError(n.cluster.SetMetadata(ctx, throttleKey, string(value)))
}

// ResetThrottle removes the cluster's throttle. Each node then uses its own
// settings.
func (n *Node) ResetThrottle(ctx context.Context) error {
	return MetadataError(n.cluster.DeleteMetadata(ctx, throttleKey))
}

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
