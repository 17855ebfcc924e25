package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// Fetch is the work that reads keys for a transaction which another partition evaluates. It fills in
// the states, and deletes the values that have expired.
//
// For example, "RENAME a b" is evaluated in the partition of b. The primary of a first runs a fetch,
// and sends the value, the expiry and the version of a there.
type Fetch struct {
	States []State
	// Budget limits the total bytes of the fetched values. The keys beyond it get only their metadata,
	// and are marked [State.Skipped].
	Budget int
	// KeepsExpired makes the fetch report expired values as they are, and delete none. It is set when a
	// transaction's message to lock the keys arrives a second time. The transaction may have committed
	// by then, and it stores its new values without latches. So the fetch could see an old, expired
	// value, and then delete the new one.
	KeepsExpired bool
	// Large is set for the keys of a large request, of which more may have expired than one log entry can
	// delete. The fetch then deletes only the first ones, and leaves the others to the transaction.
	Large bool
}

// State is both the request and the response of a [Fetch] for one key. [Group.Wants] fills in Key,
// Depth and Writers, and the key's primary fills in the rest.
type State struct {
	// Key is the stored key (see [StoredKey]), and Depth says how much of it to fetch.
	Key   []byte
	Depth Depth
	// Writers is the number of members of a [Group] that may write the key. In a group that writes,
	// members with [Operations] count even if they only read, because their results report versions. A
	// key with several writers needs several versions: see [Group.SpareVersions].
	Writers int
	// Skipped is set if the value was wanted but left out, because it would have exceeded
	// [Fetch.Budget].
	Skipped bool
	Item
	// Absence is set if the key does not exist. It is the stamp that WATCH keeps in place of a
	// version: see [Source.Absence].
	Absence string
}

// hasPages reports whether the fetched value is the head of a collection that has pages.
func (s *State) hasPages() bool { return s.Type.IsCollection() && collection.Generation(s.Data) != 0 }

// Plan returns the plan that executes the fetch.
func (f *Fetch) Plan() Plan {
	keys := make([][]byte, len(f.States))
	for i := range f.States {
		keys[i] = f.States[i].Key[1:]
	}
	return Plan{Needs: Needs{Keys: keys}, Work: f}
}

func (f *Fetch) quotaUse() quotaUse {
	if f.KeepsExpired { // a retried lock must not fail, because its first attempt has locked the keys
		return countsNothing
	}
	return countsReads
}

func (f *Fetch) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	tx.fetchAll(f)
	return tx.outcome(nil), tx.failure
}

// maxFetchedHeads limits the bytes of values that a [Fetch] returns although only their metadata were
// asked for. It does that for the value of a collection's key, its head, which says which pages belong
// to the collection. A transaction that deletes the key, as DEL does, can then have these pages deleted
// soon: see [Tx.markAbandoned]. A large request may delete many thousands of collections, so it may use
// the part 1/largeHeadsPart of its budget for that.
const (
	maxFetchedHeads = 64 << 10
	largeHeadsPart  = 16
)

// longAgo is the expiry that a [Fetch] reports for an expired value which it has not deleted. So the
// transaction finds that value expired too, even if the clock of its node is behind.
const longAgo = 1

// fetchAll reads each key as far as its [State.Depth] asks, and fills in its state.
func (tx *Tx) fetchAll(f *Fetch) {
	budget := f.Budget
	headBudget := maxFetchedHeads
	if f.Large {
		headBudget = max(headBudget, f.Budget/largeHeadsPart)
	}
	for i := range f.States {
		s := &f.States[i]
		if s.Depth == Blind {
			continue
		}
		withValue := s.Depth == Whole && budget >= 0
		// Count the bytes read from zero for each key. Otherwise their total could exceed the limit,
		// and tx would read no more. A fetch has the budget as its limit instead.
		tx.loaded = 0
		entryIsFull := f.Large && tx.written >= limits.Large.Piece
		tx.keepsExpired = f.KeepsExpired || entryIsFull
		// Each key is read once, so tx need not keep an entry for it.
		s.Item = tx.fetchItem(s.Key, withValue)
		if entryIsFull && s.Expired(tx.now.Clock) {
			s.Expires = longAgo
		}
		s.Absence = ""
		if !s.Found {
			s.Absence = tx.source.Absence(s.Key)
		}
		if withValue {
			budget -= len(s.Data)
		}
		s.Skipped = s.Depth == Whole && s.Found && budget < 0
		if s.Depth == Metadata && isSmallHead(s.Item) && collection.Generation(s.Data) != 0 && headBudget > 0 {
			headBudget -= len(s.Data)
			continue
		}
		if s.Skipped || s.Depth == Metadata {
			s.Unread += len(s.Data)
			s.Data = nil
		}
	}
}
