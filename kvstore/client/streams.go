package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/stall"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/stream"
)

// streams are the multiplexed connections of a client. An operation on keys makes its first attempt
// on one of them. It uses HTTP if none is open, and for all further attempts.
type streams struct {
	pool stream.Pool
	ring *endpoints
	// offered is set when a node has said that it has streams.
	offered *atomic.Bool
	// endpoints has the endpoint for the ID of a node, where one is known.
	endpoints sync.Map
}

func newStreams(t *transport) *streams {
	s := &streams{ring: t.ring, offered: t.offered}
	s.pool = stream.Pool{Dial: t.http.DialContext, Header: http.Header{}, Seeds: t.ring.addrs, MinPause: 250 * time.Millisecond, MaxPause: 15 * time.Second}
	if t.http.DialTLSContext != nil {
		s.pool.Dial = t.http.DialTLSContext
	}
	t.login.Authorize(s.pool.Header)
	return s
}

// to returns a stream for a key, or nil. If it has none to the primary, it returns that to the
// current endpoint, which forwards.
func (s *streams) to(key string) (conn *stream.Conn, partition int) {
	if !s.offered.Load() {
		return nil, 0
	}
	partition = -1
	if routes := s.pool.Routes(); routes != nil {
		partition = topology.PartitionOf(routes.Hash, key, len(routes.Primaries))
		if i := routes.Primaries[partition]; i >= 0 {
			conn = s.toNode(routes.Cluster, routes.Nodes[i])
		}
	}
	if conn == nil {
		_, addr := s.ring.pick()
		conn, _ = s.pool.Get(addr)
	}
	return conn, partition
}

// homeKey returns a key in the highest partition of a batch. The primary of that partition
// coordinates the batch, so any other node would have to forward it.
func (s *streams) homeKey(commands []api.Command) string {
	home, highest := commands[0].Key, -1
	if routes := s.pool.Routes(); routes != nil && len(commands) > 1 {
		for i := range commands {
			if p := topology.PartitionOf(routes.Hash, string(commands[i].Key), len(routes.Primaries)); p > highest {
				home, highest = commands[i].Key, p
			}
		}
	}
	return string(home)
}

// fallBack prepares an operation for HTTP. Streams leave the endpoints unused, so the current one
// may have hung unnoticed.
func (s *streams) fallBack(op *operation) {
	if place, addr := s.ring.pick(); s.offered.Load() && s.pool.Hangs(addr) {
		s.ring.silent(place)
		op.probe = true
	}
}

// toNode prefers an endpoint to the address that the node has in its cluster. That address may be
// out of reach from here, or lead to something else.
func (s *streams) toNode(cluster string, n stream.Node) *stream.Conn {
	at := func(addr string) *stream.Conn {
		if conn, _ := s.pool.Get(addr); conn != nil && conn.Identity == (stream.Identity{Cluster: cluster, Node: n.ID}) {
			return conn
		}
		return nil
	}
	known, _ := s.endpoints.Load(n.ID)
	if addr, ok := known.(string); ok {
		if conn := at(addr); conn != nil {
			return conn
		}
	}
	for _, addr := range s.ring.addrs {
		if conn := at(addr); conn != nil {
			s.endpoints.Store(n.ID, addr)
			return conn
		}
	}
	if _, _, err := net.SplitHostPort(n.Addr); err != nil || !n.Alive {
		return nil
	}
	return at(n.Addr)
}

// waiter lets a goroutine wait for its calls.
type waiter struct {
	woken chan struct{}
	timer *time.Timer
}

var waiters = sync.Pool{New: func() any { return &waiter{make(chan struct{}, 1), time.NewTimer(time.Hour)} }}

func (w *waiter) Wake() {
	select {
	case w.woken <- struct{}{}:
	default:
	}
}

// exchange is one batch on a stream.
type exchange struct {
	conn     *stream.Conn
	batch    api.Batch
	database int
	call     stream.Call
	results  []api.Result
	// err is nil, of package api, or says why no answer has arrived.
	err error
}

// run sends the batches, and waits for their answers. If they may be repeated, it gives up when
// their node is silent.
func run(ctx context.Context, deadline time.Time, repeatable bool, all ...*exchange) {
	w, _ := waiters.Get().(*waiter)
	defer waiters.Put(w)
	defer w.timer.Stop()
	left := time.Until(deadline)
	w.timer.Reset(min(left, lookAround))
	for _, x := range all {
		request := message.FromBatch(x.batch)
		request.Database = x.database
		if x.err = x.conn.Send(&x.call, request, stream.Options{Timeout: left}, w); x.err == nil {
			x.conn.Kick()
		}
	}
	for _, x := range all {
		for x.err == nil && !x.call.Done() {
			select {
			case <-w.woken:
			case <-ctx.Done():
				x.err = ctx.Err()
			case <-w.timer.C:
				left = time.Until(deadline)
				if w.timer.Reset(min(left, lookAround)); left <= 0 || repeatable && x.conn.Silent() {
					x.err = context.DeadlineExceeded
				}
			}
		}
		switch {
		case x.call.Done():
			var replies []message.Reply
			if replies, x.err = x.call.Answer(len(x.batch.Commands)); x.err == nil {
				x.results = message.Results(replies)
			}
		case !errors.Is(x.err, stream.ErrNotSent):
			x.call.Abandon()
		}
	}
}

// lookAround is how often a waiting operation checks its stream.
const lookAround = 250 * time.Millisecond

// attemptEnd returns when an attempt that begins now must end.
func (c *Client) attemptEnd(ctx context.Context, op *operation) time.Time {
	op.began = time.Now()
	end := op.began.Add(op.timeout(c.timeout))
	if !op.write {
		end = op.began.Add(min(c.timeout, c.config.ReadTimeout))
	}
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
		return deadline
	}
	return end
}

// overStream makes the first attempt of a batch on a stream. If done is false, the operation goes on
// over HTTP.
func (c *Client) overStream(ctx context.Context, op *operation, key string, commands ...api.Command) (_ []api.Result, done bool, err error) {
	conn, _ := c.streams.to(key)
	if conn == nil || ctx.Err() != nil || !fitsStream(commands) {
		c.streams.fallBack(op)
		return nil, false, nil //nolint:nilerr // HTTP reports the error
	}
	x := exchange{conn: conn, database: c.database, batch: api.Batch{ID: op.id, Commands: commands}}
	end := c.attemptEnd(ctx, op)
	if run(ctx, end, !op.write || op.id != nil, &x); x.err == nil {
		return x.results, true, nil
	}
	op.addr, op.stall = conn.Addr, stall.BeginAt[*api.Error](op.began)
	failed := attempt{write: op.write, sent: !errors.Is(x.err, stream.ErrNotSent), err: x.err}
	if e, ok := errors.AsType[*api.Error](x.err); ok {
		failed.answer, failed.err = &answer{apiErr: e}, nil
	}
	op.conclude(failed)
	if op.verdict == again && ctx.Err() == nil && (!op.write || time.Until(end) >= minWriteTime) && c.config.ShouldRetry(Retry{op.stall.Duration, op.stall.Cause}) {
		c.config.Logger.Debug("retrying", "endpoint", op.addr, "cause", op.cause)
		c.streams.fallBack(op)
		return nil, false, nil
	}
	_, err = op.result(ctx)
	return nil, true, err
}

// fitsStream is false for batches that a node refuses anyway. HTTP then gives the reason.
func fitsStream(commands []api.Command) bool {
	size := 0
	for i := range commands {
		c := &commands[i]
		size += len(c.Key) + len(c.Value) + len(c.Op) + len(c.If) + len(c.Version)
	}
	return len(commands) <= api.MaxBatchCommands && size <= 2*api.MaxBatchBytes
}

// mgetOverStreams reads the keys of each partition as a batch. It returns nil if anything fails.
func (c *Client) mgetOverStreams(ctx context.Context, op *operation, keys []string) []api.Result {
	var all []*exchange
	byPartition, of := map[int]*exchange{}, make([]*exchange, len(keys))
	for i, key := range keys {
		conn, partition := c.streams.to(key)
		if conn == nil || partition < 0 || len(keys) > api.MaxBatchCommands {
			return nil
		}
		if byPartition[partition] == nil {
			byPartition[partition] = &exchange{conn: conn, database: c.database}
			all = append(all, byPartition[partition])
		}
		of[i] = byPartition[partition]
		of[i].batch.Commands = append(of[i].batch.Commands, api.Command{Op: api.OpGet, Key: []byte(key)})
	}
	if len(all) == 0 || slices.ContainsFunc(all, func(x *exchange) bool { return !fitsStream(x.batch.Commands) }) {
		return nil
	}
	run(ctx, c.attemptEnd(ctx, op), true, all...)
	op.stall = stall.BeginAt[*api.Error](op.began)
	results, size := make([]api.Result, len(keys)), 0
	for i, x := range of {
		if x.err != nil {
			return nil
		}
		results[i], x.results = x.results[0], x.results[1:]
		if size += len(results[i].Value); size > api.MaxAnswerBytes {
			return nil
		}
	}
	return results
}
