package replica

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// tally is what a [table] changes in the number of keys and bytes of its partition. A commit does not know
// whether it creates a key or replaces a value. So [Replica.Usage] looks that up later, once for each key.
type tally struct {
	// written is the usage of the table's keys. Each commit updates it in place.
	written storage.Usages
	// replaced is the usage that the first lookedUp keys of [table.names] had before the table.
	replaced storage.Usages
	lookedUp int
}

// tableState is a copy of the fields of a table that commits change.
type tableState struct {
	table *table
	names []string
	lsn   uint64
	tally
}

// Usage returns the number of committed keys and their bytes in each key space, such as a database. It
// adds the tallies of the [overlay] to the storage's counts, and reads only the keys that are new in the
// overlay since the last call. It fails if the storage may have lost keys.
func (r *Replica) Usage(ctx context.Context) (storage.Usages, error) {
	states := r.overlay.states()
	var older []*table
	for i := range states {
		if err := r.lookUpReplaced(ctx, &states[i], older); err != nil {
			return nil, err
		}
		older = append(older, states[i].table)
	}
	// A lookup is wrong if its table has reached the storage before. So the storage's counts are read last,
	// and such a table is left out.
	usage, stored, known := r.node.storage.Usage(r.ID())
	if !known {
		return nil, storage.ErrUncounted
	}
	for _, s := range states {
		if s.lsn > stored {
			usage = usage.Add(1, s.written).Add(-1, s.replaced)
		}
	}
	return usage, nil
}

// mayHaveTTLs reports false if no key of a client has an expiry. It looks up no key.
func (r *Replica) mayHaveTTLs() bool {
	states := r.overlay.states() // before the storage, to which writes move
	usage, _, known := r.node.storage.Usage(r.ID())
	for _, s := range states {
		usage = usage.Add(1, s.written)
	}
	for database := range api.Databases {
		if usage.Of(command.SpaceOf(database)).Expiring > 0 {
			return true
		}
	}
	return !known
}

// states returns the states of all tables at one instant, oldest first.
func (o *overlay) states() []tableState {
	o.mu.RLock()
	defer o.mu.RUnlock()
	states := make([]tableState, len(o.tables))
	for i, t := range o.tables {
		states[i] = tableState{table: t, names: t.names, lsn: t.through.LSN, tally: t.tally}
		states[i].written = slices.Clone(t.tally.written)
	}
	return states
}

// lookUpReplaced completes the tally of a table. The earlier state of a key is in an older table, or else
// in the storage.
func (r *Replica) lookUpReplaced(ctx context.Context, s *tableState, older []*table) error {
	if s.lookedUp == len(s.names) {
		return nil
	}
	replaced := slices.Clone(s.replaced)
	var stored []string
	for _, name := range s.names[s.lookedUp:] {
		if c := lastChange(older, name); c != nil {
			replaced = r.overlay.counter.Add(replaced, 1, c.shape([]byte(name)))
		} else {
			stored = append(stored, name)
		}
	}
	usage, err := r.node.storage.UsageOf(ctx, r.ID(), stored)
	if err != nil {
		return err
	}
	s.replaced = replaced.Add(1, usage)

	r.overlay.mu.Lock()
	defer r.overlay.mu.Unlock()
	if t := &s.table.tally; t.lookedUp < len(s.names) { // else a concurrent call got further
		t.replaced = s.replaced
		t.lookedUp = len(s.names)
	}
	return nil
}

// lastChange returns the newest change of a key in some tables that take no more writes, or nil.
func lastChange(frozen []*table, name string) *change {
	for _, t := range slices.Backward(frozen) {
		if c, ok := t.keys[name]; ok {
			return c
		}
	}
	return nil
}
