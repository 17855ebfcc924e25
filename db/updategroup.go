package db

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

const (
	// groupUpdates limits the updates of a group. The primary reserves a version for each.
	groupUpdates = 1000
	// groupTime limits the time for all functions of a group, and thus how long one can delay the others.
	groupTime = 20 * time.Millisecond
)

// updateGroup lets the updates of one key that wait on a node share a read and a compare-and-set. The
// update that has the reservation leads the group. If its own function succeeds, it gives the others a
// turn each, in which their functions get the result so far. So a group always has something to write.
type updateGroup struct {
	// results takes the outcome of each turn, which is nil if the update has failed.
	results chan *appdata.Item
	// closed is closed when the leader takes no more results.
	closed chan struct{}
	// committed is closed when err has the outcome of the compare-and-set.
	committed chan struct{}
	err       error
}

// turn invites a waiting update to apply its function to an item.
type turn struct {
	group *updateGroup
	item  appdata.Item
}

// errNotCombined means that an update has had no effect in its group, and must run again.
var errNotCombined = errors.New("the group of updates has written nothing for this one")

func newUpdateGroup() *updateGroup {
	return &updateGroup{results: make(chan *appdata.Item), closed: make(chan struct{}), committed: make(chan struct{})}
}

// collect passes the leader's item through the waiting updates. It returns the last result, and whether
// any of them waits for the commit. version is the first of those that the primary has reserved.
func (g *updateGroup) collect(turns chan<- turn, item appdata.Item, version appdata.Version, deadline time.Time) (last appdata.Item, hasMembers bool) {
	defer close(g.closed)
	item.Value = bytes.Clone(item.Value) // the group may outlast the leader's caller
	for i := 0; i < groupUpdates && time.Now().Before(deadline); i++ {
		// Two functions that compare Item.Version must not both succeed on the same one.
		item.Version = version
		select {
		case turns <- turn{group: g, item: item}:
		default:
			return item, hasMembers
		}
		select {
		case result := <-g.results:
			hasMembers = true
			if result != nil {
				item = *result
				version.Counter++
			}
		case <-time.After(time.Until(deadline)): // the function is slow, or has panicked
		}
	}
	return item, hasMembers
}

// commit begins the group's compare-and-set, which outlasts the leader's caller. It makes one attempt,
// because each update has its own deadline for retries.
func (g *updateGroup) commit(db *DB, req request, item appdata.Item) {
	req.Items = []appdata.Item{item}
	req.Wait = follower.StallTime
	db.host.Calls.Go(func() {
		g.err = db.sendWrite(db.host.Context, req, db.sendOnce)
		close(g.committed)
	})
}

// await returns the outcome for an update whose change is part of the group's item.
func (g *updateGroup) await(ctx context.Context) error {
	select {
	case <-g.committed:
	case <-ctx.Done():
		return fault.UnknownWrite{Cause: ctx.Err()}
	}
	if g.err != nil && !errors.Is(g.err, fault.ErrUnknown) {
		return errNotCombined
	}
	return g.err
}

// take runs an update as a member of the group, in the goroutine of its caller.
func (t turn) take(ctx context.Context, change changeFunc) error {
	g := t.group
	t.item.Value = bytes.Clone(t.item.Value) // the function may change it, and then fail
	changed, changeErr := change.apply(ctx, t.item)
	var result *appdata.Item
	if changeErr == nil {
		changed.Value = bytes.Clone(changed.Value) // the caller may reuse it after a cancellation
		result = &changed
	}
	select {
	case g.results <- result:
	case <-g.closed:
		return errNotCombined
	}

	err := g.await(ctx)
	switch {
	case changeErr == nil:
		return err
	case err != nil: // the function has rejected a value that the key may never have had
		return errNotCombined
	default:
		return changeErr
	}
}

// reserveVersions returns [response.Reserved] for a read that has ended.
func (t *term) reserveVersions(req request) appdata.Version {
	if req.Owner == 0 || t.host.Map().Protocol < protocol.LocalReads {
		return appdata.Version{}
	}
	return t.host.Sequencer.Reserve(t.partition.Epoch, groupUpdates)
}
