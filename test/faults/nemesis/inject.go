package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
)

// Injector injects single faults into the nodes that its caller chooses.
type Injector struct {
	Driver Driver
	// Random makes the choices that the description of a fault leaves open.
	Random *rand.Rand
	// Note receives details, such as where bits were flipped.
	Note func(format string, args ...any)
}

// Inject begins a fault such as "slow-disk:delay=2s" on some nodes. heal ends it.
func (in Injector) Inject(ctx context.Context, fault string, nodes ...string) (heal func(context.Context) error, err error) {
	spec, err := parseSpec(fault)
	if err != nil {
		return nil, err
	}
	f, _ := faultOf(spec.Name)
	if f.realOnly || slices.Contains(f.realVariants, spec.Variant) {
		return nil, fmt.Errorf("%s needs real processes", spec)
	}
	s := &scene{driver: in.Driver, spec: spec, random: in.Random, note: in.Note, window: new(Window)}
	return s.heal, f.inject(ctx, s, nodes)
}
