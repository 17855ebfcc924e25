package follower

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

// Op is the operation of a [Request].
type Op uint8

const (
	// OpStore stores Items, and adds their keys to the pending ones.
	OpStore Op = iota + 1
	// OpPending adds Keys to the pending keys, and returns all of them. They include the keys that a
	// failed Store may still change.
	OpPending
	// OpSummarize returns a summary for each of Keys. It returns those as pending that need a new
	// version because of a failed Store.
	OpSummarize
	// OpFetch returns the items of Keys. It stops when they fill a batch.
	OpFetch
	// OpCondemn makes the replica delete the partition before it next copies it.
	OpCondemn
	// OpSettle says that all in-sync and eligible replicas have the writes so far.
	OpSettle
	// OpStopReads ends the local reads of all partitions for the rest of the process. It names only a node.
	OpStopReads
)

// Request is a message from the primary of a partition to one of its replicas, which may be its own.
type Request struct {
	Op        Op
	Partition int
	Member    topology.Member
	// Sequence orders the requests for a partition. A replica rejects a request that a later one
	// has overtaken, so an old primary or a delayed message changes nothing.
	Sequence appdata.Version
	// Clean says that all replicas agree on the earlier writes, whose keys are thus no longer pending.
	Clean bool
	// Verification marks the requests of a verification, which need no DB on the replica.
	Verification bool

	Items []appdata.Item
	Keys  []string
	// Replacing, if not nil, has items that the replica saves first.
	Replacing *Replacing
	// Rewrites describes the Items of a repair, for the history.
	Rewrites []ledger.Rewrite
	// ReadVersion is the version of the partition in the primary's map, or 0. After a Clean request, a
	// replica that is in sync in this version serves local reads until the version changes.
	ReadVersion uint64
}

// Response has one field for each operation that returns something.
type Response struct {
	Pending   []string
	Summaries []appdata.Summary
	Items     []appdata.Item
}

// storageTimeout ends the context of the application's functions. The primary gives up much sooner,
// but does not cancel them: a database might commit a cancelled write after the next request.
const storageTimeout = time.Minute

var requestRoute = newRoute[Request, Response]("/clusterkit/replica")

// Call sends a request to its member, once. The error wraps an [appdata.Error] if the storage has failed.
func (h *Host) Call(ctx context.Context, req Request) (Response, error) {
	if req.Member.Node == h.ID {
		return h.serve(ctx, req)
	}
	address, err := h.Address(req.Member.Node)
	if err != nil {
		return Response{}, err
	}
	route := requestRoute
	route.Lane = h.LaneFor(req.Items, route.Lane)
	if req.Op == OpSettle && !h.ExternalHTTP { // at a low rate, one follows each write
		route.Lane = peer.Shared
	}
	return route.Call(ctx, h.Peers, address, req)
}

// LacksDB reports whether a node responds that it has no DB. The request names no replica, so a node
// with a DB rejects it for that reason instead.
func (h *Host) LacksDB(ctx context.Context, nodeID string) bool {
	_, err := h.Call(ctx, Request{Op: OpPending, Member: topology.Member{Node: nodeID}})
	return errors.Is(err, ErrUnsupported)
}

// serve executes a request on this node, after the previous one for the partition has left the storage.
func (h *Host) serve(ctx context.Context, req Request) (_ Response, err error) {
	if !req.Verification && !h.replicates.Load() {
		return Response{}, ErrUnsupported
	}
	if req.Op == OpStopReads {
		h.readsStopped.Store(true)
		return Response{}, nil
	}
	p, err := h.own(req.Partition, req.Member)
	if err != nil {
		return Response{}, err
	}
	r := h.replica(req.Partition)
	defer func() { r.noteFailure(err) }()
	if h.bypassesStore(r, p, req) {
		if err := r.sequence.admit(p, req); err != nil {
			return Response{}, err
		}
		return Detached(ctx, h, func() (Response, error) { return h.execute(ctx, r, p.ID, req) })
	}
	if h.stores.stalled() || h.reads.stalled() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, stalledTimeout, ErrStalled)
		defer cancel()
	}
	if r.busy.Acquire(ctx, 1) != nil {
		return Response{}, context.Cause(ctx)
	}
	return Detached(ctx, h, func() (Response, error) {
		defer r.busy.Release(1)
		ctx, cancel := context.WithTimeout(h.Context, storageTimeout)
		defer cancel()
		p, err := h.admit(ctx, r, req)
		if err != nil {
			return Response{}, err
		}
		h.syncAfterChange(ctx, r, p)
		return h.execute(ctx, r, p.ID, req)
	})
}

// bypassesStore reports whether a request runs beside a Store that hangs. These are the requests with
// which a primary lets a learner catch up. The keys of that Store stay dirty, because their repair waits for it.
func (h *Host) bypassesStore(r *replica, p *topology.Partition, req Request) bool {
	isForLearner := !req.Verification && (req.Op == OpPending || req.Op == OpFetch)
	return isForLearner && p.Primary == h.ID && r.storing.Load() && h.StoreHangs() && !h.reads.stalled()
}

// admit rejects an outdated request. r.busy is held.
func (h *Host) admit(ctx context.Context, r *replica, req Request) (*topology.Partition, error) {
	p, err := h.own(req.Partition, req.Member)
	if err != nil {
		return nil, err
	}
	if err := r.sequence.admit(p, req); err != nil {
		return nil, err
	}
	if req.Verification {
		return p, nil
	}
	if lastEpoch := r.lastEpoch.Swap(req.Sequence.Epoch); lastEpoch != req.Sequence.Epoch && p.IsInSync(req.Member) {
		h.beginEpoch(ctx, req, lastEpoch)
	}
	return p, h.discardLeftovers(ctx, r, p, req.Member)
}

// beginEpoch runs before an in-sync replica executes the first request of a primary.
func (h *Host) beginEpoch(ctx context.Context, req Request, lastEpoch uint64) {
	partitionID := h.Partition(req.Partition).ID
	switch {
	case lastEpoch == 0:
		if !h.Ledger.IsChecked(partitionID) && h.isEmpty(ctx, req.Partition, req.Member) {
			h.Ledger.MarkChecked(partitionID) // so a later failover needs no scan of the versions
		}
	case req.Sequence.Epoch > lastEpoch+1 && h.Ledger.IsVolatile():
		// The primary in between may have had no DB. For data in memory, the map does not show that.
		h.Ledger.InvalidateKeyLog(partitionID)
	}
}

// isEmpty returns false if the storage fails or is slow, so that it holds no request up.
func (h *Host) isEmpty(ctx context.Context, partition int, member topology.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, stalledTimeout)
	defer cancel()
	first, err := h.List(ctx, partition, member, appdata.Page{MaxItems: 1, MaxBytes: 1}, Listing{})
	return err == nil && first.Extent.Items == 0
}

func (h *Host) execute(ctx context.Context, r *replica, partitionID string, req Request) (Response, error) {
	if req.Replacing != nil {
		if err := h.Save(ctx, req.Partition, *req.Replacing); err != nil {
			return Response{}, err
		}
	}
	h.confirm(req)
	switch req.Op {
	case OpStore:
		return Response{}, h.store(ctx, r, partitionID, req)
	case OpPending:
		return Response{Pending: append(r.sequence.pendingKeys(), h.Guard.OpenKeys(partitionID)...)}, nil
	case OpSummarize:
		return h.summarize(ctx, partitionID, req)
	case OpFetch:
		return h.fetch(ctx, partitionID, req.Keys)
	case OpSettle:
		return Response{}, nil
	case OpCondemn:
		r.condemned = true
		return Response{}, nil
	default:
		return Response{}, ErrUnsupported
	}
}

func (h *Host) store(ctx context.Context, r *replica, partitionID string, req Request) error {
	r.storing.Store(true)
	defer r.storing.Store(false)
	h.stores.begin()
	defer h.stores.end()
	h.Degraded.RecordWrite(appdata.SizeOf(req.Items))
	if h.Ledger != nil && len(req.Rewrites) > 0 {
		h.Ledger.AddRewrites(partitionID, req.Rewrites)
	}
	if h.Ledger != nil && req.Verification { // the items keep their old versions, so the log would hide them
		h.Ledger.InvalidateKeyLog(partitionID)
	}
	store := h.Storage.Store
	if h.GroupCommit != nil {
		store = h.GroupCommit.Store
	}
	began := time.Now()
	if err := store(ctx, partitionID, req.Items); err != nil {
		return err
	}
	h.Degraded.RecordStore(time.Since(began))
	if req.Verification { // it reads back all its items
		return nil
	}
	return h.checkStorage(ctx, partitionID, req.Items)
}

// checkStorage reads back the first value and the first tombstone that this process stores. That finds
// a Store that forgets to commit, and a Read that skips an item, before any write is acknowledged.
func (h *Host) checkStorage(ctx context.Context, partitionID string, stored []appdata.Item) error {
	for _, item := range stored {
		checked := &h.checkedValue
		if item.Deleted {
			checked = &h.checkedTombstone
		}
		if checked.Load() {
			continue
		}
		held, err := h.Storage.Get(ctx, partitionID, item.Key)
		if err != nil {
			return err
		}
		isDropped := item.Deleted && !held.Exists()
		if err := appdata.CheckStored(item, held); err != nil && !isDropped {
			return err
		}
		checked.Store(true)
	}
	return nil
}

func (h *Host) get(ctx context.Context, partitionID, key string) (appdata.Item, error) {
	h.reads.begin()
	defer h.reads.end()
	return h.Storage.Get(ctx, partitionID, key)
}

func (h *Host) summarize(ctx context.Context, partitionID string, req Request) (response Response, err error) {
	for _, key := range req.Keys {
		item, err := h.get(ctx, partitionID, key)
		if err != nil {
			return Response{}, err
		}
		response.Summaries = append(response.Summaries, item.Summary())
	}
	if !req.Verification {
		response.Pending, err = h.Guard.Report(ctx, partitionID, req.Keys, response.Summaries)
	}
	return response, err
}

func (h *Host) fetch(ctx context.Context, partitionID string, keys []string) (Response, error) {
	var response Response
	size := 0
	for _, key := range keys {
		item, err := h.get(ctx, partitionID, key)
		if err != nil {
			return Response{}, err
		}
		response.Items = append(response.Items, item)
		size += item.Size()
		if size >= appdata.BatchBytes {
			break
		}
	}
	return response, nil
}
