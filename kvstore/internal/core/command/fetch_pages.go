package command

import (
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// maxFetchedPages limits the bytes of one [PageFetch]. A fetch returns the page that was asked for, and
// adds those that the command will probably need next until it has this many bytes.
const maxFetchedPages = 256 << 10

// PageFetch is the work that reads pages of a collection for a transaction which another partition
// evaluates. A large collection is a tree. The transaction has fetched only its root, the head, and
// asks for the other nodes, the pages, as its commands need them.
//
// For example, an HGET in a large hash asks for the first page below the head. Its hint names the
// field, so the answer has all pages down to the one with that field.
type PageFetch struct {
	// Head is the stored key of the collection. Version is the version that this key had when the
	// transaction fetched it.
	Head    []byte
	Version partition.Position
	// ID is the page that the command needs now.
	ID collection.PageID
	// Hint is an encoded [collection.Hint]. It says what the command looks for, and so which pages it
	// will need next.
	Hint []byte

	// Pages and Changed are the result. Changed is set if the collection no longer has Version. The
	// pages must then not be used, because they may not fit the head that the transaction has.
	Pages   []collection.Page
	Changed bool
}

// Plan returns the plan that fills in the result. It names no keys, so the primary neither latches the
// collection nor waits until transactions have unlocked it. Waiting could deadlock, because the
// transaction that asks has locked the collection itself, or holds latches in its own partition
// meanwhile.
func (f *PageFetch) Plan() Plan { return Plan{Work: f} }

func (f *PageFetch) evaluate(tx *Tx, _ []reply) (Outcome, error) { return Outcome{}, tx.fetchPages(f) }

// fetchPages executes a [PageFetch]. It holds no latch, so the collection may change while it reads.
// It therefore checks the version of the collection's key last. Every change of a page also writes
// that key, so the same version proves that no page has changed.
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
