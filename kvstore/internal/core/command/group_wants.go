package command

// Wants returns the keys of the members, each once, with the depth to which they may read them.
func (g *Group) Wants() []State {
	w := wants{
		states:     make([]State, 0, len(g.Keys)),
		lastWriter: make([]*Request, 0, len(g.Keys)),
		index:      make(map[string]int, len(g.Keys)),
	}
	for _, member := range g.Members {
		w.add(member, g.Writes && (member.Writes || member.Operations))
	}
	return w.states
}

// wants collects the result of [Group.Wants]. lastWriter has an item for each state.
type wants struct {
	states     []State
	lastWriter []*Request
	index      map[string]int
}

func (w *wants) add(r *Request, isWriter bool) {
	for key, depth := range r.storedKeys {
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

// storedKeys yields the keys of each command as [StoredKey] encodes them, and how much it may read.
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
