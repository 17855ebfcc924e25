package db

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// retryTime is how long a request waits for a primary that accepts it. It covers a Raft election,
// a failover and an eviction.
const retryTime = 10 * time.Second

// send takes a request to the primary of its partition, and retries while it is not executed.
func (db *DB) send(ctx context.Context, req request) (resp response, err error) {
	err = db.retry(ctx, func(left time.Duration) (err error) {
		// The primary gives up a little sooner, so that the caller still learns that nothing was written.
		req.Wait = left * 9 / 10
		resp, err = db.sendOnce(ctx, req)
		return err
	})
	return resp, err
}

// retry calls attempt with the time that is left, until it succeeds or must not be retried. The
// error is an [unavailableError] or a [fault.UnknownWrite].
func (db *DB) retry(ctx context.Context, attempt func(left time.Duration) error) error {
	deadline := time.Now().Add(retryTime)
	if d, ok := ctx.Deadline(); ok && d.Before(deadline) {
		deadline = d
	}
	if err := ctx.Err(); err != nil {
		return unavailableError{err}
	}
	for delay := wait.MinRetry; ; delay = wait.RetryBackoff.Next(delay) {
		err := attempt(time.Until(deadline))
		switch {
		case err == nil, errors.Is(err, fault.ErrUnknown):
			return err
		case db.host.Context.Err() != nil:
			return unavailableError{fault.ErrStopped}
		case errors.Is(err, errConflict):
			return unavailableError{err}
		case time.Until(deadline) < 2*delay: // a later attempt could be cut off, with an unknown outcome
			return unavailableError{fmt.Errorf("%w (%w)", err, context.DeadlineExceeded)}
		}
		_ = sleep.For(ctx, delay)
		if ctx.Err() != nil {
			return unavailableError{fmt.Errorf("%w (%w)", err, ctx.Err())}
		}
	}
}

// locate returns a partition and its map, if its primary is up.
func (db *DB) locate(partition int) (*topology.Map, *topology.Partition, error) {
	if !db.cluster.CanRoute() {
		return nil, nil, fault.ErrNotReady
	}
	m := db.host.Map()
	p := &m.Partitions[partition]
	if primary := m.Node(p.Primary); primary == nil || !primary.Alive {
		return nil, nil, fmt.Errorf("%s: %s", p.ID, peer.SilentPrimary(m, p))
	}
	return m, p, nil
}

func (db *DB) sendOnce(ctx context.Context, req request) (response, error) {
	m, p, err := db.locate(req.Partition)
	if err != nil {
		return response{}, err
	}
	if err := state.CheckMinInSync(m, p); err != nil && req.Op.writes() {
		return response{}, err
	}
	if p.Primary == db.host.ID {
		return db.serve(ctx, req)
	}
	return db.forward(ctx, p, req)
}

// forward sends a request to the primary on another node.
func (db *DB) forward(ctx context.Context, p *topology.Partition, req request) (response, error) {
	address, err := db.host.Address(p.Primary)
	if err != nil {
		return response{}, fmt.Errorf("%s on %s: %w", p.ID, p.Primary, err)
	}
	ctx, cancel := db.untilSilent(ctx, p.Primary, req.Wait+roundTimeout)
	defer cancel()
	resp, err := db.callPrimary(ctx, address, req)
	if err == nil {
		return resp, nil
	}
	err = fmt.Errorf("%s on %s: %w", p.ID, p.Primary, withoutVerdict(err))
	if req.Op.writes() && !errors.As(err, new(*peer.NotExecuted)) {
		return response{}, fault.UnknownWrite{Cause: err}
	}
	return response{}, err
}

// callPrimary chooses the connection for a request, and sends it.
func (db *DB) callPrimary(ctx context.Context, address string, req request) (response, error) {
	route := primaryRoute
	if !req.Op.reads() {
		route.Lane = db.host.LaneFor(req.Items, route.Lane)
		return route.Call(ctx, db.host.Peers, address, req)
	}
	isSmall := req.keyBytes() <= follower.SharedBytes && !db.lastReadWasLarge.Load()
	resp, err := callRead(ctx, db, route, address, req, isSmall)
	db.lastReadWasLarge.Store(resp.size() > follower.SharedBytes)
	return resp, err
}

// withoutVerdict removes [peer.ErrOutcomeUnknown] from an error, because it does not apply to a read.
func withoutVerdict(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok && errors.Is(err, peer.ErrOutcomeUnknown) {
		causes := joined.Unwrap()
		return causes[len(causes)-1]
	}
	return err
}

// untilSilent returns the context for a call to another node, which ends if that node does not respond.
func (db *DB) untilSilent(ctx context.Context, nodeID string, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	// Most calls end before they need a goroutine that watches the map.
	watch := time.AfterFunc(wait.MaxRetry, func() {
		limited, stop := context.WithTimeout(ctx, timeout)
		defer stop()
		db.awaitSilence(limited, nodeID)
		cancel(errors.New("the node does not respond"))
	})
	return ctx, func() {
		watch.Stop()
		cancel(nil)
	}
}

// awaitSilence returns when a node is not going to respond: its session has ended, or this node has
// been cut off for a while. It also returns when the context ends.
func (db *DB) awaitSilence(ctx context.Context, nodeID string) {
	connected := time.Now()
	for ctx.Err() == nil && time.Since(connected) < follower.StallTime {
		_, err := db.host.Address(nodeID)
		_ = sleep.For(ctx, wait.MaxRetry) // the last response of a stopping node may be on its way
		if err != nil {
			return
		}
		if db.cluster.CanRoute() {
			connected = time.Now()
		}
	}
}

// limitIncoming makes requests wait for memory before their bodies are read. Those on the shared
// connection are small, and their senders limit them.
func (db *DB) limitIncoming(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		cost := r.ContentLength + itemOverhead
		if r.ContentLength < 0 || cost > queueBytes {
			http.Error(w, "the request is too large, or has no Content-Length", http.StatusRequestEntityTooLarge)
			return
		}
		if err := db.incoming.Acquire(r.Context(), cost); err != nil {
			encodeError(w, err)
			return
		}
		defer db.incoming.Release(cost)
		// A sender that is cut off must not keep the memory. The server clears the deadline at the
		// end of the body. A server without deadlines has its own timeouts.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(roundTimeout))
		next.ServeHTTP(w, r)
	})
}

// serve executes a request of any node on the primary.
func (db *DB) serve(ctx context.Context, req request) (response, error) {
	t := db.term(req.Partition)
	if t == nil {
		return response{}, errNotPrimary
	}
	switch req.Op {
	case opWrite, opCompareAndSet, opCreate:
		return response{}, t.write(ctx, req)
	case opRead:
		item, err := t.read(ctx, req)
		return response{Item: item, Reserved: t.reserveVersions(req)}, err
	case opReadMany:
		return db.serveReadMany(ctx, req)
	case opAbandon:
		t.reservations.release(req.Key, req.Owner)
		return response{}, nil
	case opProbe:
		return response{}, t.submit(ctx, t.probes, req)
	case opSync:
		err := t.submit(ctx, t.syncs, req)
		return response{Latest: t.nextVersion()}, err
	default:
		return response{}, follower.ErrUnsupported
	}
}
