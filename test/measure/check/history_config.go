package check

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// LoadConfig describes a load whose history is recorded. [Defaults] returns the
// default values.
type LoadConfig struct {
	// Workloads are names from [Workloads]. The clients are distributed evenly
	// among them, but those with transactions get twice as many.
	Workloads []string
	// Clients is the maximum number of operations in flight.
	Clients int
	// Think is the average pause of a client between an answer and its next
	// operation.
	Think time.Duration
	// Pause, if set, replaces Think. It returns when a client may begin its next
	// operation, or when the context ends.
	Pause func(ctx context.Context, rng *rand.Rand) `json:"-"`
	// Witnesses has a target for each node, or is empty. After each write, its keys are read through some of
	// them. They should give up after [WitnessTimeout], so that a node that hangs still gets new reads.
	Witnesses []target.Target `json:"-"`
	// Keys is the number of keys, or groups of keys, that each workload uses at a
	// time. A small number causes contention.
	Keys int
	// PerKey is the number of operations after which a new key replaces the old
	// one. This limits the work of checking.
	PerKey int
	// Prefix is the start of all key names. Each run needs a new prefix.
	Prefix string
	// Seed makes the choice of operations and keys repeatable.
	Seed uint64
}

// Defaults returns a load on contended keys for a small cluster. It has all
// workloads that the store supports.
func Defaults(t target.Target, prefix string) LoadConfig {
	return LoadConfig{
		Workloads: Supported(t),
		Clients:   33,
		Think:     5 * time.Millisecond,
		Keys:      2,
		PerKey:    200,
		Prefix:    prefix,
		Seed:      1,
	}
}

// Workloads returns the names of all workloads.
func Workloads() []string {
	names := make([]string, len(workloads))
	for i, w := range workloads {
		names[i] = w.name
	}
	return names
}

// Supported returns the names of the workloads whose operations the store
// supports.
func Supported(t target.Target) []string {
	var names []string
	for _, w := range workloads {
		if w.missing(t) == "" {
			names = append(names, w.name)
		}
	}
	return names
}

// Validate returns an error that names each field that is invalid or that the
// store does not support.
func (c LoadConfig) Validate(t target.Target) error {
	var errs []error
	reject := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	for _, name := range c.Workloads {
		w, ok := workloadOf(name)
		if reject(!ok, "unknown workload %q, use some of: %s", name, strings.Join(Workloads(), ", ")); ok {
			kind := w.missing(t)
			reject(kind != "", "workload %s needs the operation %s, which the store does not have", name, kind)
		}
	}
	reject(len(c.Workloads) == 0, "workloads is empty: use some of: %s", strings.Join(Workloads(), ", "))
	reject(c.Clients < len(c.Workloads), "clients is %d: use at least one for each of the %d workloads", c.Clients, len(c.Workloads))
	reject(c.Think < 0, "think is %v: use 0 or more", c.Think)
	reject(c.Keys < 1, "keys is %d: use at least 1", c.Keys)
	reject(c.PerKey < 1, "per key is %d: use at least 1", c.PerKey)
	reject(c.Prefix == "" || strings.ContainsAny(c.Prefix, "{}"+memberMark), "prefix is %q: it must not be empty, or contain braces or #", c.Prefix)
	return errors.Join(errs...)
}

func workloadOf(name string) (workload, bool) {
	i := slices.IndexFunc(workloads, func(w workload) bool { return w.name == name })
	if i < 0 {
		return workload{}, false
	}
	return workloads[i], true
}

// missing returns an operation of the workload that the store does not support,
// "" if it supports all.
func (w workload) missing(t target.Target) target.Kind {
	for _, k := range w.kinds {
		if !t.Supports(k) {
			return k
		}
	}
	return ""
}
