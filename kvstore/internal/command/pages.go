package command

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// pageOverhead is added to the size of each page that is read, so that a limit on bytes also bounds
// the number of tiny pages.
const pageOverhead = 64

// usedPages is what a [Tx] records about the collections that it has used, and about their pages. A
// page is a node of a large collection's tree, and is stored under a key of its own.
type usedPages struct {
	// effects has the index in Tx.effects of each page or marker that was written, by its stored key.
	// Later reads find the page there, and a later write replaces it.
	effects map[string]int
	// key is the memory for the key of the page that is being read.
	key []byte
	// bytes is the size of the pages that were read.
	bytes int64
	// opened is set if the current command has opened a collection. All that it opens share the budget.
	opened bool
	budget collection.Budget
	// generations has the sets of pages that collections have used at some point in this Tx. At its
	// end, [Tx.markAbandoned] checks which of them are no longer in use.
	generations []usedGeneration
}

// pagesOf lets package collection read the pages of one collection through a [Tx]. It implements
// [collection.Pages]. head is the stored key of the collection.
type pagesOf struct {
	tx   *Tx
	head []byte
}

func (p pagesOf) Page(id collection.PageID, hint *collection.Hint) ([]byte, error) {
	used := &p.tx.pages
	used.key = pagekey.AppendPage(used.key[:0], p.head, id)
	return p.tx.readPage(p.head, used.key, id, hint)
}

// readPage returns a page of a collection as tx sees it, including the writes of tx, or nil if there
// is none. head is the stored key of the collection, and key that of the page. An error is also
// recorded in tx, so that it ends the request even if the command ignores it.
func (tx *Tx) readPage(head, key []byte, id collection.PageID, hint *collection.Hint) (data []byte, err error) {
	if i, written := tx.pages.effects[string(key)]; written {
		data = tx.effects[i].Value
	} else if tx.outer != nil {
		data, err = tx.outer.readPage(head, key, id, hint)
	} else {
		data, err = tx.loadPage(head, key, id, hint)
	}
	tx.pages.bytes += int64(len(data) + pageOverhead)
	if err == nil && tx.pages.bytes > tx.limits.Pages {
		tx.rejection = tx.ErrLargeRead()
		return data, tx.rejection
	}
	switch {
	case err == nil:
	case errors.Is(err, errMissedPage): // it stops only this command
	case tx.outer != nil && tx.outer.rejection != nil:
		tx.rejection = tx.outer.rejection
	default:
		tx.failure = err
	}
	return data, err
}

// loadPage returns a page of a collection as it was before the request. It reads from this partition,
// or asks the primary of the partition that has the collection.
func (tx *Tx) loadPage(head, key []byte, id collection.PageID, hint *collection.Hint) ([]byte, error) {
	tx.dryRuns().countPage()
	if err := tx.memory.add(decodedPageBytes); err != nil {
		return nil, err
	}
	e := tx.storedEntry(head)
	if remote := tx.remoteOf(e); remote != nil && remote.Pages != nil {
		state := tx.state(e)
		if tx.dryRuns().misses(remote, state, id, hint) {
			return nil, errMissedPage
		}
		return remote.Pages.Page(remote.Partition, state, id, hint)
	}
	page, err := tx.sourceItem(key, Want{Value: true, Latest: true})
	return page.Data, err
}

// writePage records the write of a collection's page or marker. It replaces any earlier write of the
// same key in this Tx. That is safe, because no client sees these keys or their versions.
func (tx *Tx) writePage(write effect.Effect) {
	tx.written += pageCost(write)
	if i, written := tx.pages.effects[string(write.Key)]; written {
		tx.written -= pageCost(tx.effects[i])
		tx.effects[i] = write
		return
	}
	if tx.pages.effects == nil {
		tx.pages.effects = map[string]int{}
	}
	tx.pages.effects[string(write.Key)] = len(tx.effects)
	tx.effects = effect.Add(tx.effects, write)

	// A marker is the small key which says that the pages of a collection exist. It is written with an
	// empty value when the collection gets its first pages. A later command of the same request may
	// delete the collection again, so [Tx.markAbandoned] must know of these pages too.
	isNewMarker := write.Key[0] == pagekey.MarkerSpace && write.Kind == effect.Set && len(write.Value) == 0
	if isNewMarker && tx.outer == nil {
		head, id, _ := pagekey.Split(write.Key)
		tx.noteGeneration(tx.storedEntry(head), id.Generation)
	}
}
