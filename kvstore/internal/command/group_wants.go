package command

// Wants returns what must be fetched before the group can be evaluated. That is one [State] for each
// key of the members, with only Key, Depth and Writers filled in. If several members use a key, it
// gets the greatest depth. For example, "EXISTS a" and "GET a" together need the [Whole] of a.
//
// It stops after the first key beyond the group's limit, because a million states take over 100 MB.
func (g *Group) Wants() []State {
	limit := g.Limits().Keys
	capacity := min(len(g.Keys), limit+1)
	w := wants{
		states:     make([]State, 0, capacity),
		lastWriter: make([]*Request, 0, capacity),
		index:      make(map[string]int, capacity),
		limit:      limit,
	}
	for _, member := range g.Members {
		w.add(member, g.Writes && (member.Writes || member.Operations))
	}
	return w.states
}

// wants collects the result of [Group.Wants].
type wants struct {
	states []State
	// lastWriter has, for each state, the last member that was counted in [State.Writers]. So a member
	// that names a key twice counts once.
	lastWriter []*Request
	// index has the position in states of each stored key.
	index map[string]int
	// limit is the most keys that the group may have.
	limit int
}

// add adds the keys of one member. With isWriter, the member counts in [State.Writers] of each of
// them.
func (w *wants) add(r *Request, isWriter bool) {
	for key, depth := range r.storedKeys {
		if len(w.states) > w.limit {
			return
		}
		i, known := w.index[string(key)]
		if !known {
			i = len(w.states)
			w.index[string(key)] = i
			w.states = append(w.states, State{Key: key})
			w.lastWriter = append(w.lastWriter, nil)
		}
		w.states[i].Depth = max(w.states[i].Depth, depth)
		if isWriter && w.lastWriter[i] != r {
			w.lastWriter[i] = r
			w.states[i].Writers++
		}
	}
}

// storedKeys yields each key of the request as a [StoredKey], and how much its command may read of it.
// It follows the changes of the database by [Select]. For MOVE, and for COPY with DB, it also yields
// the destination in the other database.
func (r *Request) storedKeys(yield func(stored []byte, depth Depth) bool) {
	database := r.Database
	for _, args := range r.Commands {
		spec := Lookup(args[0])
		depth := spec.Reads(args)
		for key := range spec.KeysOf(args) {
			if !yield(StoredKey(database, key), depth) {
				return
			}
		}
		target, key, ok := spec.Target(args)
		if !ok {
			continue
		}
		if spec.Name == Select {
			database = target
			continue
		}
		if !yield(StoredKey(target, key), Metadata) {
			return
		}
	}
}
