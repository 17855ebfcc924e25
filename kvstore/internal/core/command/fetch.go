package command

// Fetch is the work that reads keys for a transaction which another partition evaluates. It fills in
// the states, and deletes the values that have expired.
//
// For example, "RENAME a b" is evaluated in the partition of b. The primary of a first runs a fetch,
// and sends the value, the expiry and the version of a there.
type Fetch struct {
	States []State
	// Budget limits the bytes of the values. The states beyond it are marked [State.Skipped].
	Budget int
	// KeepsExpired makes the fetch report expired values as they are, and delete none.
	KeepsExpired bool
}

// State is what a request wants to know of a key, and the result of fetching that.
type State struct {
	// Key is encoded for the log.
	Key   []byte
	Depth Depth
	// Writers is the number of members of a [Group] that may write the key, or report the version of
	// such a write. With more than one, the key needs a lock and [Group.SpareVersions].
	Writers int
	// Skipped is set if the value was not fetched, because the request has too many bytes already.
	Skipped bool
	Item
	// Absence is the result of [Source.Absence] if the key is absent.
	Absence string
}

// Plan returns the plan that executes the fetch.
func (f *Fetch) Plan() Plan {
	keys := make([][]byte, len(f.States))
	for i := range f.States {
		keys[i] = f.States[i].Key[1:]
	}
	return Plan{Needs: Needs{Keys: keys}, Work: f}
}

func (f *Fetch) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	tx.keepsExpired = f.KeepsExpired
	tx.fetchAll(f.States, f.Budget)
	return tx.outcome(nil), tx.failure
}

// maxFetchedHeads limits the bytes of the heads that a [Fetch] adds for [Tx.markAbandoned].
const maxFetchedHeads = 64 << 10

// fetchAll executes a [Fetch].
func (tx *Tx) fetchAll(states []State, budget int) {
	headBytes := 0
	for i := range states {
		s := &states[i]
		if s.Depth == Blind {
			continue
		}
		withValue := s.Depth == Whole && budget >= 0
		tx.loaded = 0                                   // the budget is the limit
		s.Item = tx.read(&entry{key: s.Key}, withValue) // no key comes twice, so none is kept
		s.Absence = ""
		if !s.Found {
			s.Absence = tx.source.Absence(s.Key)
		}
		if withValue {
			budget -= len(s.Data)
		}
		s.Skipped = s.Depth == Whole && s.Found && budget < 0
		if s.Depth == Metadata && isSmallHead(s.Item) && headBytes < maxFetchedHeads {
			headBytes += len(s.Data)
			continue
		}
		if s.Skipped || s.Depth == Metadata {
			s.Unread += len(s.Data)
			s.Data = nil
		}
	}
}
