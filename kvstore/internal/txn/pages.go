package txn

import (
	"encoding/binary"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A large collection, such as a hash with a million fields, is stored as a small head under its
// key, and many pages. A [Read] or a [Lock] fetches only the head, because no partition knows in
// advance which pages the commands will need. So the [Home] asks for pages while it runs the
// commands, with steps of the kind [Pages]. If they use many collections, it asks for all their pages
// at once, with [Prefetch]. These steps wait for no key, so they cannot cause a deadlock.

// errUnlocked is returned if a collection has been written after a transaction has locked it. The
// transaction must have lost its lock, so it gives up.
var errUnlocked = api.Errorf(api.CodeUnavailable, "a collection has changed under its lock, and the transaction was not executed: retry")

// remotePages fetches the pages of collections in other partitions for one evaluation, and keeps the latest
// ones until that ends. It implements [command.RemotePages].
type remotePages struct {
	cluster Cluster
	// errChanged is the error to return if a collection has been written since its head was fetched.
	// Its pages then no longer fit that head.
	errChanged error
	// cache has the pages from [Pages] steps, and prefetched those from [Prefetch] steps.
	cache      pageCache
	prefetched map[remotePage][]byte
	// large is set for a large request.
	large bool
	// steps counts the [Pages] steps that were sent.
	steps int
	// failure is the error of the last step that has failed, or nil.
	failure *lockError
}

func newRemotePages(cluster Cluster, requests *command.Group, errChanged error) *remotePages {
	return &remotePages{cluster: cluster, errChanged: errChanged, cache: pageCache{limit: requests.Limits().Cached}, large: requests.Large}
}

// Commands that have needed more than manySteps round trips for pages probably use many single
// elements, as a script does that pops a thousand jobs. From then on, a step also asks for the
// neighbors of its page. That may fill the cache once. Beyond that, it goes on only while the commands
// use one in fetchedPerUsed of the fetched bytes.
const (
	manySteps      = 32
	fetchedPerUsed = 4
)

func (r *remotePages) Page(partitionID uint32, head *command.State, id collection.PageID, hint *collection.Hint) ([]byte, error) {
	wanted := remotePage{head: head, id: id}
	if data, found := r.inMemory(wanted); found {
		return data, nil
	}
	r.steps++
	if r.steps > manySteps && r.cache.fetched < 2*int64(r.cache.limit)+fetchedPerUsed*r.cache.used {
		hint = new(hint.WithSiblings())
	}
	s := pagesStep(partitionID, &command.PageFetch{Head: head.Key, Version: head.Version, ID: id, Hint: hint.Append(nil)})
	s.Large = r.large
	r.cluster.Do(s)
	if s.Err != nil {
		return nil, r.failed(s)
	}
	if s.pages.Changed {
		return nil, r.errChanged
	}
	r.cache.add(head, s.pages.Pages)
	data, _ := r.cache.get(wanted)
	return data, nil
}

func (r *remotePages) inMemory(page remotePage) (data []byte, found bool) {
	if data, found = r.prefetched[page]; found {
		return data, true
	}
	return r.cache.get(page)
}

// failed returns the error of a step. It blames the step's partition, unless the request has exceeded a limit.
func (r *remotePages) failed(s *Step) error {
	if !command.Outgrown(s.Err) {
		r.failure = &lockError{partition: s.Partition, err: s.Err}
	}
	return s.Err
}

func pagesStep(partitionID uint32, fetch *command.PageFetch) *Step {
	return &Step{Kind: Pages, Partition: partitionID, Plan: fetch.Plan(), pages: fetch}
}

func (s *Step) appendPagesQuestion(b []byte) []byte {
	b = append(b, byte(Pages))
	b = binary.AppendUvarint(b, uint64(s.Partition))
	return appendPageFetch(b, s.pages)
}

// parsePagesQuestion decodes a step of the kind [Pages]. The caller has read its first byte, the
// kind.
func parsePagesQuestion(d *message.Decoder, large bool) (*Step, error) {
	partitionID := uint32(d.Unsigned())
	fetch, valid := readPageFetch(d)
	if d.End() != nil || !valid {
		return nil, errInvalidStep
	}
	s := pagesStep(partitionID, &fetch)
	s.Large = large
	return s, nil
}

func appendPageFetch(b []byte, fetch *command.PageFetch) []byte {
	b = message.AppendBytes(b, fetch.Head)
	b = appendPosition(b, fetch.Version)
	b = binary.AppendUvarint(b, fetch.ID.Generation)
	b = binary.AppendUvarint(b, fetch.ID.Number)
	return message.AppendBytes(b, fetch.Hint)
}

// readPageFetch is the inverse of appendPageFetch. The fetch is valid if it names a key of a client.
func readPageFetch(d *message.Decoder) (fetch command.PageFetch, valid bool) {
	fetch = command.PageFetch{
		Head:    d.Bytes(),
		Version: readPosition(d),
		ID:      collection.PageID{Generation: d.Unsigned(), Number: d.Unsigned()},
		Hint:    d.Bytes(),
	}
	_, name, ofClient := command.SplitKey(fetch.Head)
	return fetch, ofClient && command.CheckKey(name) == nil
}

func appendFetchedPages(b []byte, fetch *command.PageFetch) []byte {
	b = append(b, flag(fetch.Changed))
	b = binary.AppendUvarint(b, uint64(len(fetch.Pages)))
	for _, page := range fetch.Pages {
		b = binary.AppendUvarint(b, page.ID.Number)
		b = message.AppendBytes(b, page.Data)
	}
	return b
}

func readFetchedPages(d *message.Decoder, fetch *command.PageFetch) {
	fetch.Changed = d.Byte() != 0
	fetch.Pages = make([]collection.Page, d.Count())
	for i := range fetch.Pages {
		id := collection.PageID{Generation: fetch.ID.Generation, Number: d.Unsigned()}
		fetch.Pages[i] = collection.Page{ID: id, Data: d.Bytes()}
	}
}
