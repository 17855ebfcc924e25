package migration

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"sync/atomic"
)

// OverrideKey is the key of the [Override] in the metadata of a cluster. Applications on the
// library alone use the same key as the store.
const OverrideKey = "kvstore/migration"

// Override has the limits that an operator has set for all nodes. They replace those of each node.
// A field that is nil replaces nothing.
type Override struct {
	BytesPerSecond *int64 `json:"bytes_per_second,omitempty"`
	Copies         *int   `json:"copies,omitempty"`
}

// OverrideIn returns the override in the metadata of a cluster, or nil. During an upgrade, it can
// have fields that this program does not know.
func OverrideIn(metadata map[string]string) (*Override, error) {
	value, ok := metadata[OverrideKey]
	if !ok {
		return nil, nil
	}
	var o Override
	if err := json.Unmarshal([]byte(value), &o); err != nil {
		return nil, err
	}
	if err := o.Check(); err != nil {
		return nil, err
	}
	return &o, nil
}

// Check returns an error that names the first field that cannot be used.
func (o Override) Check() error { return o.On(Defaults()).Check() }

// On returns the settings with the fields that the override sets.
func (o Override) On(s Settings) Settings {
	if o.BytesPerSecond != nil {
		s.BytesPerSecond = *o.BytesPerSecond
	}
	if o.Copies != nil {
		s.Copies = *o.Copies
	}
	return s
}

// After returns the result of setting this override when an earlier one exists, which may be nil.
func (o Override) After(earlier *Override) Override {
	if earlier == nil {
		return o
	}
	return Override{BytesPerSecond: cmp.Or(o.BytesPerSecond, earlier.BytesPerSecond), Copies: cmp.Or(o.Copies, earlier.Copies)}
}

// Limits returns a function that finds the limits of a node in the metadata of its cluster. own
// apply unless there is a valid override. The function logs each invalid one once.
func Limits(own Settings, log *slog.Logger) func(metadata map[string]string) Settings {
	var refused atomic.Pointer[string]
	return func(metadata map[string]string) Settings {
		override, err := OverrideIn(metadata)
		if override != nil {
			return override.On(own)
		}
		if err != nil {
			value := metadata[OverrideKey]
			if last := refused.Swap(&value); last == nil || *last != value {
				log.Error("the migration throttle of the cluster is invalid; this node uses its own settings", "key", OverrideKey, "err", err)
			}
		}
		return own
	}
}
