package command

import (
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file repairs the damage from a bug of release 0.3.0. The key of a collection's page contains
// the stored key of the collection, with its database. A script of that release always put database 0
// there. So if it wrote a large list q in database 1, the pages were stored as those of q in database
// 0, and the list cannot find them. Such pages are misplaced. Package replica searches for them, and
// this file has the writes that move them to their place.

// Misplaced takes the stored key of a collection, and returns the key of the same name in database 0.
// Scripts of release 0.3.0 have wrongly stored the collection's pages as belonging to that key.
func Misplaced(head []byte) []byte { return UserKey(head[1:]) }

// NoneMisplacedKey is a stored key which records that a partition needs no [Repair], so that later
// primaries need not search it again. The primary writes it once it has found all collections outside
// database 0 intact, and no node of release 0.3.0 can damage one any more.
var NoneMisplacedKey = []byte{pagekey.RecoverySpace, 0}

// Repair is the work that mends a collection whose pages a script of release 0.3.0 has stored under a
// wrong key: see [Misplaced]. It is one log entry, so a large collection may take several. It does
// nothing if the key no longer has this collection, for example because a client has deleted it.
type Repair struct {
	// Head is the stored key of the collection. It is nil in the repair that writes [NoneMisplacedKey].
	Head       []byte
	Generation uint64 // tells the damaged collection from a later one under the same key
	// Pages are the misplaced pages. They were found under the wrong key, or, if they have been deleted
	// there as unused, in old entries of the log. Each is written under its right key, unless a page is
	// there already, and is deleted under the wrong one.
	Pages []collection.Page
	// Rebuild is for a sorted set, which has its members twice: in a tree by score, and in one by
	// member. If only one of the trees is intact, the set is written again from that one.
	Rebuild bool
}

// Plan returns the plan that executes the repair.
func (r Repair) Plan() Plan {
	plan := Plan{Needs: Needs{Writes: true}, Work: &r}
	if r.Head != nil {
		plan.Keys = [][]byte{NameOf(r.Head)}
	}
	return plan
}

func (r *Repair) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	tx.repair(r)
	return tx.outcome(nil), tx.failure
}

// repair executes a [Repair].
func (tx *Tx) repair(r *Repair) {
	if r.Head == nil {
		tx.writePage(effect.Effect{Kind: effect.Set, Key: NoneMisplacedKey, Value: []byte("none")})
		return
	}
	head := tx.storedEntry(r.Head)
	if !tx.read(head, true).isHeadOf(r.Generation) {
		return
	}
	for _, page := range r.Pages {
		tx.movePage(head.key, page)
	}
	if len(r.Pages) > 0 {
		tx.writePage(effect.Effect{Kind: effect.Set, Key: pagekey.Marker(head.key, r.Generation)})
	}
	if r.Rebuild {
		tx.rebuildSortedSet(head)
	}
}

func (tx *Tx) movePage(head []byte, page collection.Page) {
	key := pagekey.Page(head, page.ID)
	present, err := tx.readPage(head, key, page.ID, nil)
	if err == nil && present == nil {
		tx.writePage(effect.Effect{Kind: effect.Set, Key: key, Value: page.Data})
	}
	tx.writePage(effect.Effect{Kind: effect.Delete, Key: pagekey.Page(Misplaced(head), page.ID)})
}

func (tx *Tx) rebuildSortedSet(head *entry) {
	damaged, err := collection.Open(valuetype.SortedSet, head.Data, pagesOf{tx: tx, head: head.key})
	if err != nil {
		return
	}
	health, err := damaged.Check()
	if err != nil || !health.Damaged || health.Readable < damaged.Len() {
		return
	}
	whole := collection.New(valuetype.SortedSet)
	for element := range damaged.ReadableElements(health) {
		if err := whole.AddElement(element); err != nil {
			return
		}
	}
	if whole.Len() == health.Readable {
		tx.storeCollection(head, whole, head.Expires)
	}
}
