package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/test/measure/model"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// unit is the history of one key, or of a group of keys.
type unit struct {
	name string
	// recorded has the operations in the order of their calls, and modelled the same for the model.
	recorded []Operation
	modelled []model.Operation
	// accesses has the steps of those operations by their keys.
	accesses map[string][]access
	found    []Finding
}

// access is the part of an operation that concerns one key.
type access struct {
	*model.Step
	*Operation
	outcome model.Outcome
	// version is that of the value that the step has read or written, or "".
	version string
}

// split divides a history into units, sorted by name.
func split(ops []Operation) ([]*unit, error) {
	all := slices.Clone(ops)
	slices.SortStableFunc(all, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
	units := map[string]*unit{}
	for i := range all {
		name := all[i].Unit()
		if units[name] == nil {
			units[name] = &unit{name: name, accesses: map[string][]access{}}
		}
		if err := units[name].add(&all[i]); err != nil {
			return nil, err
		}
	}
	return slices.SortedFunc(maps.Values(units), func(a, b *unit) int { return cmp.Compare(a.name, b.name) }), nil
}

func (u *unit) add(o *Operation) error {
	m, err := modelled(o)
	if err != nil {
		return err
	}
	for i, step := range o.Steps() {
		if UnitOf(step.Key) != u.name {
			return fmt.Errorf("the batch at %v has keys of different units", o.Call)
		}
		a := access{Step: &m.Steps[i], Operation: o, outcome: m.Outcome, version: o.Answer(i).Version}
		u.accesses[step.Key] = append(u.accesses[step.Key], a)
	}
	u.recorded = append(u.recorded, *o)
	u.modelled = append(u.modelled, m)
	return nil
}

func (u *unit) keys() []string { return slices.Sorted(maps.Keys(u.accesses)) }

// report records a finding.
func (u *unit) report(kind Kind, format string, args ...any) {
	u.found = append(u.found, Finding{Kind: kind, Unit: u.name, Detail: fmt.Sprintf(format, args...)})
}

// fullReads returns the successful operations that read all keys of the unit.
func (u *unit) fullReads() (reads []model.Operation) {
	for i, o := range u.recorded {
		if o.Outcome == target.OK && o.Op.IsRead() && len(o.Steps()) == len(u.accesses) {
			read := u.modelled[i]
			read.Steps = read.Steps[:len(u.accesses)] // without the surplus of a scan
			reads = append(reads, read)
		}
	}
	return reads
}

// did reports whether the access has certainly executed an action.
func (a access) did(action model.Action) bool {
	return a.Action == action && a.outcome == model.Succeeded
}

// mayHaveDone reports whether the access has executed an action, or may have.
func (a access) mayHaveDone(action model.Action) bool {
	return a.Action == action && (a.outcome == model.Succeeded || a.outcome == model.Unknown)
}
