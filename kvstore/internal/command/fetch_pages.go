package command

import (
	"math"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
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
// field, so the response has all pages down to the one with that field.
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

func (*PageFetch) quotaUse() quotaUse { return countsReads }

func (f *PageFetch) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	return Outcome{}, newPageReader(tx, math.MaxInt).fetch(f)
}

// PageBatch is the work that executes many fetches of one partition: see [Prefetcher]. A page that several of them
// name is only in the result of the first.
type PageBatch struct {
	Fetches []PageFetch
	// Budget limits the bytes of all pages. The results lack the pages beyond it, even a [PageFetch.ID].
	Budget int
}

// Plan returns the plan that fills in the results. Like [PageFetch.Plan], it names no keys.
func (b *PageBatch) Plan() Plan { return Plan{Work: b} }

func (*PageBatch) quotaUse() quotaUse { return countsReads }

func (b *PageBatch) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	reader := newPageReader(tx, b.Budget)
	for i := range b.Fetches {
		if err := reader.fetch(&b.Fetches[i]); err != nil {
			return Outcome{}, err
		}
	}
	return Outcome{}, nil
}

// pageReader reads the pages for one response.
type pageReader struct {
	tx *Tx
	// budget is how many more bytes the response may have.
	budget int
	// returned has the pages in the response, by stored key.
	returned map[string][]byte
}

func newPageReader(tx *Tx, budget int) *pageReader {
	return &pageReader{tx: tx, budget: budget, returned: map[string][]byte{}}
}

// fetch executes a [PageFetch]. It holds no latch, so the collection may change while it reads.
// It therefore checks the version of the collection's key last. Every change of a page also writes
// that key, so the same version proves that no page has changed.
func (r *pageReader) fetch(fetch *PageFetch) error {
	fetch.Pages = nil
	stopAt := max(0, r.budget-maxFetchedPages)
	var failure error
	read := func(number uint64) []byte {
		id := collection.PageID{Generation: fetch.ID.Generation, Number: number}
		key := pagekey.Page(fetch.Head, id)
		if data, found := r.returned[string(key)]; found {
			return data
		}
		if r.budget < stopAt || failure != nil {
			return nil
		}
		var page Item
		page, failure = r.tx.sourceItem(key, Want{Value: true, Latest: true})
		r.budget -= len(page.Data) + pageOverhead
		if r.budget < 0 {
			return nil
		}
		r.returned[string(key)] = page.Data
		fetch.Pages = append(fetch.Pages, collection.Page{ID: id, Data: page.Data})
		return page.Data
	}
	read(fetch.ID.Number)
	if err := collection.Follow(fetch.Hint, read); err != nil {
		return reject("hint: %v", err)
	}
	if failure != nil {
		return failure
	}
	head, err := r.tx.source.Item(fetch.Head, Want{Latest: true})
	fetch.Changed = head.Version != fetch.Version
	return err
}
