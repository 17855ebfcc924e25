package command

import (
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// A script of release 0.3.0 writes the pages of a collection below the key of database 0, whichever
// database the head is in. Such pages are misplaced. Package replica finds them, and this file
// has the writes that make their collections whole again.

// Misplaced returns the stored key below which release 0.3.0 has misplaced the pages of a head.
func Misplaced(head []byte) []byte { return UserKey(head[1:]) }

// NoneMisplacedKey is a stored key. A partition has it once all its collections outside
// database 0 were found whole, and no node can misplace a page any more.
var NoneMisplacedKey = []byte{pagekey.RecoverySpace, 0}

// Repair is one log entry of the work on a damaged collection. It does nothing if the head no longer
// names the generation, for example because a client has deleted the key.
type Repair struct {
	// Head is the stored key of the collection. It is nil in the repair that writes [NoneMisplacedKey].
	Head       []byte
	Generation uint64
	// Pages are misplaced pages. Each moves to its place, unless a page is there already.
	Pages []collection.Page
	// Rebuild writes a sorted set again from one of its trees, if that one is whole and the other is not.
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
