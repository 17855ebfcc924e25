package command

// Fetch returns a plan that fills in the states, and deletes the values that have expired. It
// skips values beyond a budget of bytes.
func Fetch(states []State, budget int) Plan {
	p := Plan{fetch: states, budget: budget, Keys: make([][]byte, len(states))}
	for i := range states {
		p.Keys[i] = states[i].Key[1:]
	}
	return p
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
		if s.Depth == Head && isSmallHead(s.Item) && headBytes < maxFetchedHeads {
			headBytes += len(s.Data)
			continue
		}
		if s.Skipped || s.Depth == Head {
			s.Unread += len(s.Data)
			s.Data = nil
		}
	}
}
