package command

import (
	"errors"
	"math/rand/v2"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// This file keeps a transaction from waiting for one round trip per collection. The pages that a command needs
// show only while it runs. So a command that misses a page of another partition records the page and stops, and
// the next command goes on. That evaluation is a dry run, and its outcome is dropped. The transaction prefetches
// all recorded pages in one round trip, and evaluates the commands again.
//
// For example, a MULTI has 1,000 HSETs on different hashes. The first run records 1,000 pages, and the second
// finds them all in memory. A ZADD needs one more run, because the old score decides its second page.
//
// Invariant: only a run that has missed no page has an outcome. So all else here changes only the speed.

// Prefetcher is a [RemotePages] that can fetch pages of many collections in one round trip.
type Prefetcher interface {
	// Has reports whether [RemotePages.Page] needs no round trip for a page.
	Has(head *State, id collection.PageID) bool
	// Prefetch fetches up to budget bytes of pages, and keeps them until the evaluation ends. It returns how
	// much memory the new ones take.
	Prefetch(wanted []WantedPages, budget int) (bytes int, err error)
}

// WantedPages names a page of a collection in another partition, and the further pages that a hint leads to.
type WantedPages struct {
	Partition uint32
	Head      *State
	ID        collection.PageID
	// Hint is an encoded [collection.Hint].
	Hint string
}

// errMissedPage stops a command in a dry run. It never leaves the evaluation.
var errMissedPage = errors.New("the page has not been prefetched yet")

const (
	// fewMisses is the number of round trips that are not worth a dry run.
	fewMisses = 4
	// manyKeys is the number of fetched keys above which even the first miss begins a dry run.
	manyKeys = 16
	// workPerRoundTrip is about how many commands or page reads take as long as a round trip.
	workPerRoundTrip = 256
	// maxDryRuns limits the dry runs of one evaluation.
	maxDryRuns = 64
	// minPrefetchBytes is the least memory for which another dry run is worthwhile.
	minPrefetchBytes = 256 << 10
)

// dryRuns is the state of all runs of one evaluation of a [Group]. The nested [Tx]s share it.
type dryRuns struct {
	// root is the outermost Tx.
	root *Tx
	// prefetcher is nil until a page is missed.
	prefetcher Prefetcher
	// prefetched is the memory of the prefetched pages, and roundTrips counts all round trips for pages.
	prefetched, roundTrips int
	// onDemandLimit is the number of uses of collections that may wait for their pages in the current run.
	// Further ones miss them. backoff is what the last dry run that gained little has raised the limit to.
	onDemandLimit, backoff int
	// ended is set when no further dry run may begin, so that all pages are fetched on demand.
	ended bool
	// fetchedWhole has the collections of which all pages were wanted: see [dryRuns.wantSmallCollections].
	fetchedWhole map[*State]bool

	run currentRun
}

// currentRun is the part of [dryRuns] that each run begins empty.
type currentRun struct {
	// commands counts the commands that have begun, without those that scripts call.
	commands int
	// random has the random numbers of the current command.
	random rand.PCG
	// work counts the commands, the calls of scripts and the pages that were read.
	work int
	// misses counts the reads of pages that have failed with errMissedPage.
	misses int
	// onDemand has the uses that wait for their pages.
	onDemand map[collectionUse]bool
	// wanted are the pages to prefetch, in order. isWanted has the same ones, and wantedBytes is their memory.
	wanted      []WantedPages
	isWanted    map[WantedPages]bool
	wantedBytes int
	guesses     pageGuesses
}

// collectionUse is the use of one collection by one command or script. A dry run cannot shorten it, because
// it stops at its first miss.
type collectionUse struct {
	command int
	head    *State
}

// withPrefetch calls evaluate until it misses no page, and returns the last result. It resets tx between
// the calls.
func (tx *Tx) withPrefetch(evaluate func(*Tx) (Outcome, error)) (Outcome, error) {
	d := &dryRuns{root: tx}
	if len(tx.transaction.remote) <= manyKeys {
		d.onDemandLimit = fewMisses
	}
	tx.transaction.dryRuns = d
	unused := *tx
	for runs := 1; ; runs++ {
		outcome, err := evaluate(tx)
		if !d.isDry() {
			return outcome, err
		}
		tx.memory.release()
		*tx = unused
		d.backOff()
		if err := d.prefetch(); err != nil {
			return Outcome{}, err
		}
		d.ended = d.ended || runs == maxDryRuns
		d.run = currentRun{}
	}
}

// isDry reports whether the current run has missed a page.
func (d *dryRuns) isDry() bool { return d.run.misses > 0 }

// backOff lets the next run wait for more pages if this one has saved too few round trips for its work. For
// example, a dry run of 10,000 LPOPs on one list finds only one page. The limit grows geometrically, so there
// are few such runs.
func (d *dryRuns) backOff() {
	d.onDemandLimit = 0
	if len(d.run.wanted) < max(fewMisses, d.run.work/workPerRoundTrip) {
		d.backoff = max(fewMisses, 4*d.backoff)
		d.onDemandLimit = d.backoff
	}
}

// prefetch fetches the pages that a dry run has found. They share [limits.Request.Loaded] with the fetched values.
func (d *dryRuns) prefetch() error {
	budget := d.root.limits.Loaded - d.prefetched
	for _, remote := range d.root.transaction.remote {
		for _, state := range remote.States {
			budget -= len(state.Data)
		}
	}
	d.wantSmallCollections(budget / 2)
	bytes, err := d.prefetcher.Prefetch(d.run.wanted, max(0, budget))
	d.roundTrips++
	d.prefetched += bytes
	d.ended = bytes == 0 || budget-bytes < minPrefetchBytes
	return err
}

// misses reports whether the current command must stop instead of reading a page of another partition. It then
// records the page. d may be nil.
func (d *dryRuns) misses(remote *Remote, head *State, id collection.PageID, hint *collection.Hint) bool {
	prefetcher, canPrefetch := remote.Pages.(Prefetcher)
	if d == nil || d.ended || !canPrefetch || prefetcher.Has(head, id) {
		return false
	}
	if d.mayWait(collectionUse{command: d.run.commands, head: head}) {
		d.roundTrips++
		return false
	}
	d.prefetcher = prefetcher
	d.run.misses++
	d.want(remote.Partition, head, id, hint)
	return true
}

// mayWait reports whether a use of a collection may fetch its pages on demand.
func (d *dryRuns) mayWait(use collectionUse) bool {
	run := &d.run
	if len(run.onDemand) < d.onDemandLimit {
		if run.onDemand == nil {
			run.onDemand = map[collectionUse]bool{}
		}
		run.onDemand[use] = true
	}
	return run.onDemand[use] && !d.isDry()
}

// want adds pages to the next prefetch. If that is too large already, a later run will miss them again.
func (d *dryRuns) want(partition uint32, head *State, id collection.PageID, hint *collection.Hint) {
	const overhead = 256
	run := &d.run
	if run.wantedBytes > d.root.limits.Cached {
		return
	}
	pages := WantedPages{Partition: partition, Head: head, ID: id, Hint: string(hint.Append(nil))}
	if run.isWanted[pages] {
		return
	}
	if run.isWanted == nil {
		run.isWanted = map[WantedPages]bool{}
	}
	run.isWanted[pages] = true
	run.wanted = append(run.wanted, pages)
	run.wantedBytes += len(head.Key) + len(pages.Hint) + overhead
}

// runCommand runs a command of a request. In a dry run it returns no error, so that the later commands can find
// their pages too. The error may only be due to a missed page, and otherwise the last run meets it again.
func (d *dryRuns) runCommand(tx *Tx, spec *Spec, a args) (reply, error) {
	run := &d.run
	run.commands++
	run.work++
	run.guesses.calls = nil
	// An SPOP must choose the same member in each run, even if an earlier command has drawn fewer numbers.
	const spread = 0x9e3779b97f4a7c15
	run.random.Seed(tx.now.Clock+spread*uint64(run.commands), tx.now.Seed)
	tx.random = &run.random

	before := run.misses
	r, err := tx.runCommand(spec, a)
	if run.misses > before {
		d.guessPages(tx, spec, a)
	}
	if d.isDry() {
		return reply{}, nil
	}
	return r, err
}

// runCall runs a command of a script, whose nested Tx is tx. A missed page ends the script, which might never end
// if it went on with a wrong reply.
func (d *dryRuns) runCall(tx *Tx, spec *Spec, a args) (reply, error) {
	d.run.work++
	d.run.guesses.noteCall(a)
	before := d.run.misses
	r, err := tx.runCommand(spec, a)
	if d.run.misses > before {
		tx.failure = errMissedPage
	}
	return r, err
}

// scriptSeed returns a [Script.Seed] for the current command that is the same in each run, or 0 if d is nil.
func (d *dryRuns) scriptSeed() uint64 {
	if d == nil {
		return 0
	}
	return d.run.random.Uint64() | 1
}

// countPage records that a page was read. d may be nil.
func (d *dryRuns) countPage() {
	if d != nil {
		d.run.work++
	}
}
