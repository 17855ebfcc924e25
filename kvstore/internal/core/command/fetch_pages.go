package command

import (
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// maxFetchedPages limits the bytes of the pages that one [PageFetch] reads ahead.
const maxFetchedPages = 256 << 10

// PageFetch asks for a page of a collection, and for those that its reader will need next.
type PageFetch struct {
	// Head is the stored key of the collection, and Version that of the head which the reader has.
	Head    []byte
	Version partition.Position
	ID      collection.PageID
	// Hint is an encoded [collection.Hint].
	Hint []byte

	// Pages are the result. They belong to the head only if it has not Changed.
	Pages   []collection.Page
	Changed bool
}

// Plan returns the plan that fills in the result. It has no keys, so it takes no latch and waits for no
// intent. Waiting could deadlock, because the transaction that asks has locked the collection itself,
// or holds latches in its own partition meanwhile.
func (f *PageFetch) Plan() Plan { return Plan{Work: f} }

func (f *PageFetch) evaluate(tx *Tx, _ []reply) (Outcome, error) { return Outcome{}, tx.fetchPages(f) }

// fetchPages executes a [PageFetch]. Each write of a page also writes its head. So the pages fit
// together if the head still has its version afterwards.
func (tx *Tx) fetchPages(fetch *PageFetch) error {
	latest := Want{Value: true, Latest: true}
	budget := maxFetchedPages
	fetch.Pages = nil
	read := func(number uint64) []byte {
		if len(fetch.Pages) > 0 && number == fetch.ID.Number {
			return fetch.Pages[0].Data
		}
		if budget < 0 || tx.failure != nil {
			return nil
		}
		id := collection.PageID{Generation: fetch.ID.Generation, Number: number}
		var page Item
		page, tx.failure = tx.source.Item(pagekey.Page(fetch.Head, id), latest)
		fetch.Pages = append(fetch.Pages, collection.Page{ID: id, Data: page.Data})
		budget -= len(page.Data) + pageOverhead
		return page.Data
	}
	read(fetch.ID.Number)
	if err := collection.Follow(fetch.Hint, read); err != nil {
		return refuse("hint: %v", err)
	}
	if tx.failure != nil {
		return tx.failure
	}
	head, err := tx.source.Item(fetch.Head, Want{Latest: true})
	fetch.Changed = head.Version != fetch.Version
	return err
}
