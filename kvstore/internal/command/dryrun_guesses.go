package command

import (
	"bytes"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A dry run does not show what a command needs after its first missed page. A script that loops over 1,000 keys
// would find one page per run, and so would SINTER. This file guesses the other pages in two ways:
//
//   - A script probably treats its keys alike, so its last calls are replayed on its other keys.
//   - Small collections are fetched whole.

const (
	// keptCalls is the number of a script's calls that can be replayed, and maxCallBytes the size of each.
	keptCalls    = 8
	maxCallBytes = 64 << 10
	// pagesPerRoundTrip is how many pages a collection may have, for each round trip so far, to count as small.
	pagesPerRoundTrip = 8
	// usualPageBytes is about how much memory a prefetched page takes.
	usualPageBytes = 512
)

// pageGuesses is what one run records for guessing.
type pageGuesses struct {
	// calls are the last calls of the current script, oldest first.
	calls []args
	// replayedBytes is how much the replayed calls have read, written and returned.
	replayedBytes int64
	// unfinished are the collections of the commands that have missed a page.
	unfinished []remoteCollection
}

// remoteCollection is a collection that has pages in another partition.
type remoteCollection struct {
	partition uint32
	head      *State
}

func (g *pageGuesses) noteCall(a args) {
	if callBytes(a) > maxCallBytes {
		return
	}
	if len(g.calls) == keptCalls {
		g.calls = slices.Delete(g.calls, 0, 1)
	}
	g.calls = append(g.calls, a)
}

func callBytes(a args) (size int) {
	for _, argument := range a {
		size += 1 + len(argument)
	}
	return size
}

// callsOnLastKey returns the calls that have the same first argument as the last one, and no other key.
func (g *pageGuesses) callsOnLastKey() (calls []args) {
	for _, a := range g.calls {
		last := g.calls[len(g.calls)-1]
		if Lookup(a[0]).Keys == oneKey && bytes.Equal(a[1], last[1]) {
			calls = append(calls, a)
		}
	}
	return calls
}

// guessPages runs after a command or a script that has missed a page.
func (d *dryRuns) guessPages(tx *Tx, spec *Spec, a args) {
	guesses := &d.run.guesses
	collections := d.remoteCollections(tx.space, spec, a)
	guesses.unfinished = append(guesses.unfinished, collections...)
	calls := guesses.callsOnLastKey()
	if len(calls) == 0 || len(collections) <= fewMisses {
		return
	}
	for _, c := range collections {
		d.replay(tx, calls, c.head.Key[1:])
	}
}

// remoteCollections returns those keys of a command that have pages in other partitions.
func (d *dryRuns) remoteCollections(space byte, spec *Spec, a args) (collections []remoteCollection) {
	for key := range spec.KeysOf(a) {
		remote := d.root.transaction.remote[string(key)]
		if remote == nil {
			continue
		}
		if _, canPrefetch := remote.Pages.(Prefetcher); !canPrefetch {
			continue
		}
		for _, head := range remote.States {
			if head.Key[0] == space && head.hasPages() {
				collections = append(collections, remoteCollection{partition: remote.Partition, head: head})
			}
		}
	}
	return collections
}

// replay runs calls on another key, only to record the pages that they miss. It does nothing once the replays of
// this run have handled more data than a request may.
func (d *dryRuns) replay(tx *Tx, calls []args, key []byte) {
	guesses := &d.run.guesses
	if guesses.replayedBytes > int64(tx.limits.Loaded+tx.limits.Answer) {
		return
	}
	scratch := Tx{inherited: tx.inherited, source: d.root.source}
	scratch.dayOffset = tx.dayOffsetOf(key)
	for _, a := range calls {
		a = slices.Clone(a)
		a[1] = key
		r, _ := scratch.runCommand(Lookup(a[0]), a) // the key may have another type
		guesses.replayedBytes += int64(callBytes(a) + message.Size(r))
	}
	guesses.replayedBytes += scratch.pages.bytes + int64(scratch.written)
}

// wantSmallCollections adds all pages of the small unfinished collections to the next prefetch, up to about budget
// bytes. What counts as small grows with the round trips so far, and those that the next run may wait for. So a
// request that needs one page of each collection fetches no more, and any other wastes in proportion to its waiting.
func (d *dryRuns) wantSmallCollections(budget int) {
	maxPages := pagesPerRoundTrip * (d.roundTrips + d.onDemandLimit)
	if maxPages == 0 {
		return
	}
	if d.fetchedWhole == nil {
		d.fetchedWhole = map[*State]bool{}
	}
	for _, c := range d.run.guesses.unfinished {
		if d.fetchedWhole[c.head] {
			continue
		}
		trees, pages := wholeTrees(c.head)
		if pages > min(maxPages, budget/usualPageBytes) {
			continue
		}
		budget -= pages * usualPageBytes
		d.fetchedWhole[c.head] = true
		for _, tree := range trees {
			d.want(c.partition, c.head, tree.First, &tree.Hint)
		}
	}
}

// wholeTrees returns the trees of a collection, and about how many pages they have.
func wholeTrees(head *State) (trees []collection.WholeTree, pages int) {
	c, err := collection.Open(head.Type, head.Data, nil)
	if err != nil {
		return nil, 0 // the command that opens the collection reports that it is corrupt
	}
	trees = c.WholeTrees()
	for _, tree := range trees {
		pages += tree.Pages
	}
	return trees, pages
}
