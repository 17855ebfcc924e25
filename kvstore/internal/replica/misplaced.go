package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file repairs the damage from a bug in release 0.3.0. A large collection is stored under many
// keys: its head is the value of the client's key, and the keys of its pages are derived from that
// key. A script of 0.3.0 derives them from the wrong key. For the list q in database 1, it writes
// the pages as if they belonged to q in database 0. Such pages are called misplaced. No collection
// uses them there, so the purge (purge.go) deletes them about a second later.
//
// The log still has their writes for as long as it keeps old entries. So a primary can bring the
// pages back, from the partition or from its log. It tries that when it begins to serve, and before
// it purges pages that a collection in another database needs.

const (
	// recoveryRetry is the pause after a recovery has failed.
	recoveryRetry = 5 * time.Second
	// A [command.Repair] is ended and appended to the log when it has repairBytes of data. Up to
	// repairsInFlight of them may wait for their commit at once.
	repairBytes     = 256 << 10
	repairsInFlight = 32
)

// recoverPages is the goroutine that repairs collections whose pages release 0.3.0 has written
// under a wrong key: see the top of this file. It checks a partition each time that this node
// becomes its primary, and runs until the context ends.
func (n *Node) recoverPages(ctx context.Context) {
	recoveredIn := map[uint32]uint64{}
	for {
		changed := n.engine.Changed()
		var retry <-chan time.Time
		for r := range n.All() {
			epoch := r.Serving()
			if epoch == 0 || epoch == recoveredIn[r.ID()] {
				continue
			}
			err := r.recoverPartition(ctx)
			if err != nil && !errors.Is(err, storage.ErrCorrupt) { // the engine replaces a corrupt copy
				n.log.Debug("the search for misplaced pages will be repeated", "partition", r.ID(), "error", err)
				retry = time.After(recoveryRetry)
				continue
			}
			recoveredIn[r.ID()] = epoch
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// recoverPartition checks all collections outside database 0, and brings back the pages that
// release 0.3.0 has written under a wrong key. If all are whole, it records that under
// [command.NoneMisplacedKey]. Later primaries then skip the check.
func (r *Replica) recoverPartition(ctx context.Context) error {
	if !r.mayUseOtherDatabases() {
		return nil
	}
	noneMisplaced, err := r.uncachedItem(command.NoneMisplacedKey)
	if err != nil || noneMisplaced.Found {
		return err
	}
	allWhole, err := r.recoverCollections(ctx, databasesFrom(1))
	if err != nil || !allWhole {
		return err
	}
	return r.beginPlan(ctx, command.Repair{}.Plan())()
}

// mayUseOtherDatabases returns false if the partition certainly has no collection outside database
// 0. The bug of release 0.3.0 that this file repairs cannot have affected it then. The check is
// cheap, because it uses only statistics and reads no key.
func (r *Replica) mayUseOtherDatabases() bool {
	usage, _, known := r.node.storage.Usage(r.ID())
	hasKeys := func(prefix []byte) bool { return usage.Of(prefix[0]).Keys > 0 }
	return !known || r.markers.otherDatabases.Load() || slices.ContainsFunc(databasesFrom(1), hasKeys)
}

// recoverBeforePurge keeps [Replica.purge] from deleting pages that only look unused, because
// release 0.3.0 has written them into database 0. abandoned are the [markers] of the pages to
// purge. For each in database 0, it looks for a collection with the same name in another database
// that refers to these pages, and repairs that first.
func (r *Replica) recoverBeforePurge(ctx context.Context, abandoned [][]byte) error {
	if !r.mayUseOtherDatabases() {
		return nil
	}
	var owners [][]byte
	for _, marker := range abandoned {
		key, id, _ := pagekey.Split(marker)
		name, inDatabase0 := command.ClientKey(key)
		if !inDatabase0 || id.Number != 0 {
			continue
		}
		for database := 1; database < api.Databases; database++ {
			other := command.StoredKey(database, name)
			head, err := r.uncachedItem(other)
			if err != nil {
				return err
			}
			if head.Type.IsCollection() && collection.Generation(head.Data) == id.Generation {
				owners = append(owners, other)
			}
		}
	}
	if len(owners) == 0 {
		return nil
	}
	_, err := r.recoverCollections(ctx, owners)
	return err
}

// recoverCollections repairs the damaged collections whose stored keys have one of the prefixes. It
// reports whether all are whole afterwards.
func (r *Replica) recoverCollections(ctx context.Context, prefixes [][]byte) (allWhole bool, err error) {
	check, err := r.beginCollectionCheck(ctx)
	if err != nil {
		return false, err
	}
	defer check.snapshot.Close()
	var damaged []DamagedCollection
	for found, err := range check.damaged(ctx, prefixes) {
		if err != nil {
			return false, err
		}
		damaged = append(damaged, found)
	}
	if len(damaged) == 0 {
		return true, nil
	}

	work := recovery{replica: r, check: check}
	work.logged = sync.OnceValues(func() (map[string][]byte, error) { return r.loggedPages(ctx, damaged) })
	for i := 0; i < len(damaged) && err == nil; i++ {
		err = work.repair(ctx, damaged[i])
	}
	if err := errors.Join(err, work.awaitCommits()); err != nil {
		return false, err
	}
	work.report(len(damaged))
	return work.lost == 0, nil
}

// loggedPages reads the whole log, and returns the last data that it has for each [collection.Page]
// of some collections. The result is indexed by the key under which the page was written. That may
// be a wrong key, from the bug of release 0.3.0 that this file repairs. Deletions in the log are
// ignored: [Replica.purge] has deleted such pages as unused, and they are the ones to bring back.
func (r *Replica) loggedPages(ctx context.Context, damaged []DamagedCollection) (map[string][]byte, error) {
	wanted := map[uint64]bool{}
	for _, d := range damaged {
		wanted[collection.Generation(d.Head)] = true
	}
	pages := map[string][]byte{}
	for entries, err := range r.Retained() {
		if err := errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		for _, entry := range entries {
			decoded, err := effect.Decode(entry.Data)
			if err != nil {
				return nil, err
			}
			for _, write := range decoded.Effects {
				_, id, _ := pagekey.Split(write.Key)
				if write.Key[0] == pagekey.PageSpace && write.Kind == effect.Set && wanted[id.Generation] {
					pages[string(write.Key)] = bytes.Clone(write.Value)
				}
			}
		}
	}
	return pages, nil
}

// recovery is the state of one call of [Replica.recoverCollections].
type recovery struct {
	replica *Replica
	check   collectionCheck
	// logged returns the result of [Replica.loggedPages]. Only its first call reads the log.
	logged func() (map[string][]byte, error)
	// commits has a function for each appended repair, which waits for its commit.
	commits []func() error
	// lost counts the collections that stay damaged, and firstLost is the stored key of one.
	lost      int
	firstLost []byte
}

// repair appends the log entries that move a collection's pages from the wrong keys of release
// 0.3.0 to the right ones. To find them, it reads the whole collection. For each [collection.Page]
// that is missing, it looks under the wrong key, and goes on with what it finds there.
func (w *recovery) repair(ctx context.Context, d DamagedCollection) error {
	next := command.Repair{Head: d.Key, Generation: collection.Generation(d.Head)}
	size := 0
	inPlace := w.check.pagesBelow(ctx, d.Key)
	read := func(id collection.PageID) ([]byte, error) {
		data, err := inPlace(id)
		if data != nil || err != nil {
			return data, err
		}
		data, err = w.misplacedPage(d.Key, id)
		if data == nil || err != nil {
			return nil, err
		}
		next.Pages = append(next.Pages, collection.Page{ID: id, Data: data})
		size += len(d.Key) + len(data)
		if size >= repairBytes || len(next.Pages) == purgeKeys {
			err = w.begin(ctx, next)
			next.Pages = nil
			size = 0
		}
		return data, err
	}

	c, err := collection.Open(d.Type, d.Head, pageReader(read))
	if errors.Is(err, collection.ErrDamaged) {
		w.noteLost(d.Key)
		return nil
	}
	health, err := c.Check()
	if err != nil {
		return err
	}
	if len(next.Pages) > 0 {
		if err := w.begin(ctx, next); err != nil {
			return err
		}
	}
	if health.Damaged {
		return w.rebuild(ctx, d, health)
	}
	return nil
}

// misplacedPage returns a page that release 0.3.0 has written under the wrong key, from the
// partition or else from its log. It returns nil if neither has the page. head is the collection's
// stored key.
func (w *recovery) misplacedPage(head []byte, id collection.PageID) ([]byte, error) {
	key := pagekey.Page(command.Misplaced(head), id)
	data, err := w.check.snapshot.data(key)
	if data != nil || err != nil {
		return data, err
	}
	logged, err := w.logged()
	return logged[string(key)], err
}

// rebuild handles a collection that is still damaged after [recovery.repair]. A sorted set has each
// element in two trees, by score and by member. If all elements are still readable, it is written
// again from them. Any other collection is counted as lost.
func (w *recovery) rebuild(ctx context.Context, d DamagedCollection, health collection.Health) error {
	if d.Type != valuetype.SortedSet || health.Readable < d.Length {
		w.noteLost(d.Key)
		return nil
	}
	err := w.begin(ctx, command.Repair{Head: d.Key, Generation: collection.Generation(d.Head), Rebuild: true})
	if err == nil {
		err = w.awaitCommits()
	}
	if errors.Is(err, api.ErrTooLarge) {
		w.noteLost(d.Key)
		return nil
	}
	return err
}

func (w *recovery) begin(ctx context.Context, repair command.Repair) error {
	w.commits = append(w.commits, w.replica.beginPlan(ctx, repair.Plan()))
	if len(w.commits) < repairsInFlight {
		return nil
	}
	return w.awaitCommits()
}

func (w *recovery) awaitCommits() (err error) {
	for _, wait := range w.commits {
		err = errors.Join(err, wait())
	}
	w.commits = nil
	return err
}

func (w *recovery) noteLost(key []byte) {
	if w.lost == 0 {
		w.firstLost = key
	}
	w.lost++
}

// report logs the result for a number of damaged collections.
func (w *recovery) report(damaged int) {
	log := w.replica.node.log.With("partition", w.replica.ID())
	if recovered := damaged - w.lost; recovered > 0 {
		log.Info("recovered collections whose pages a script of release 0.3.0 had misplaced", "collections", recovered)
	}
	if w.lost > 0 {
		database, name, _ := command.SplitKey(w.firstLost)
		log.Error("collections lack pages that this node cannot recover: kvctl partition verify names them",
			"collections", w.lost, "first", fmt.Sprintf("%.100q in database %d", name, database))
	}
}
