package scan

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// This file has what large requests mean for a scan. A page may have to wait for one that has locked some
// of its keys. And a page with a large value is like one: its client must agree, and it needs a turn.

// maxPageBytes limits a page or a run between nodes. JSON can double the size of the largest value.
const maxPageBytes = 2*api.MaxLargeValueBytes + 4*kvwire.MaxScanBytes

var (
	// errNeedsTurn drops a page, so that its request waits for a turn without the value in memory.
	errNeedsTurn = errors.New("the page has a large value")
	// errNeedsSpace is like errNeedsTurn, for a page from another node. Its request takes a turn there.
	// If it took one here too, two nodes that ask each other for pages could wait for each other.
	errNeedsSpace = errors.New("the page of another node has a large value")
	errNoTurn     = api.Errorf(api.CodeUnavailable, "the page has a large value, and has waited too long for other large requests: retry").
			With("reason", api.ReasonBehindLarge)
)

// itemOverhead is about the memory that an item of a page takes beyond its key and value.
const itemOverhead = 192

// reservePage waits until an HTTP request has memory for a page without a large value. A page for another node
// needs none: that node has reserved it, and two nodes could otherwise wait for each other.
func reservePage(ctx context.Context, query Query) error {
	if query.NoForward {
		return nil
	}
	items := min(cmp.Or(query.Limit, kvwire.DefaultScanItems), MaxSortedItems)
	bytes := kvwire.MaxScanBytes
	if query.KeysOnly {
		bytes = min(bytes, items*api.MaxKeyBytes)
	}
	return rest.TicketOf(ctx).Reserve(bytes + items*itemOverhead)
}

// admitPage returns nil if the request may have these items now. It does not wait.
func admitPage(ctx context.Context, items []api.ScanItem) error {
	if !slices.ContainsFunc(items, isLarge) {
		return nil
	}
	return admitLargeValue(ctx)
}

// admitLargeValue returns nil if the request may read a large value now. It does not wait.
func admitLargeValue(ctx context.Context) error {
	ticket := rest.TicketOf(ctx)
	if err := ticket.CheckClient(); err != nil {
		return err
	}
	if !ticket.TryTurn() {
		return errNeedsTurn
	}
	return nil
}

func isLarge(item api.ScanItem) bool {
	return len(item.Value) > limits.Small.Value || item.Piece != nil && len(item.Piece.Data) > limits.Small.Value
}

// outlastLarge calls read until no large request is in its way, for up to [txn.LargeTimeout].
func outlastLarge[T any](ctx context.Context, read func() (T, error)) (T, error) {
	var nothing T
	wait := feature.NewLargeWait(txn.LargeTimeout, ctx)
	var behind error
	for {
		answer, err := read()
		switch {
		case errors.Is(err, errNeedsTurn):
			if rest.TicketOf(ctx).AwaitTurn() != nil {
				return nothing, errNoTurn
			}
			continue
		case errors.Is(err, errNeedsSpace):
			if rest.TicketOf(ctx).AwaitSpace(maxPageBytes) != nil {
				return nothing, errNoTurn
			}
			continue
		case txn.IsBehindLarge(err):
			behind = err
		case behind != nil && ctx.Err() != nil && errors.Is(err, api.ErrUnavailable):
			// The last attempt has only run out of time.
		default:
			return answer, err
		}
		if wait.Ended() {
			return nothing, behind
		}
	}
}

// askingForClient makes an endpoint tell the other node if the client of the call does not want a large
// page, or has no room for one yet. That node then keeps its snapshot, so that the request can be repeated.
func askingForClient(e *peer.Endpoint[Query, api.ScanAnswer]) *peer.Endpoint[Query, api.ScanAnswer] {
	forwarding := e.Header
	e.Header = func(ctx context.Context, h http.Header) {
		forwarding(ctx, h)
		if ticket := rest.TicketOf(ctx); ticket.CheckClient() != nil || !ticket.HasRoom(maxPageBytes) {
			h.Set(kvwire.HeaderLarge, kvwire.LargeAsk)
		}
	}
	return e
}
