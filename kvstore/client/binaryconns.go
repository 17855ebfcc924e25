package client

import (
	"context"
	"errors"
	"hash/maphash"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	secured "github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// binaryConns are the binary connections of a client, see package [binaryconn].
type binaryConns struct {
	pool binaryconn.Pool
	view *clusterview.View
	// offered is set when a node has said that it accepts binary connections.
	offered *atomic.Bool
	// zone is [Config.Zone].
	zone     string
	readKeys readKeys
	// mgetValueBytes is the average size of the values of the last MGet.
	mgetValueBytes atomic.Int64
	// endpoints has the endpoint for the ID of a node, where one is known.
	endpoints sync.Map
	// waiters has unused waiters. Clients do not share them, because a channel must stay in the
	// synctest bubble that made it.
	waiters sync.Pool
}

func newBinaryConns(t *transport, login secured.Login, name, zone string) *binaryConns {
	s := &binaryConns{view: t.view, offered: &t.offered, zone: zone}
	s.readKeys.seed = maphash.MakeSeed()
	s.waiters.New = newWaiter
	s.pool = binaryconn.Pool{
		Dial:       t.view.Dial,
		Header:     http.Header{kvwire.HeaderLarge: {kvwire.LargeAsk}, "User-Agent": {name}},
		Membership: t.view,
		MinPause:   250 * time.Millisecond,
		MaxPause:   15 * time.Second,
	}
	login.Authorize(s.pool.Header)
	t.openBinary = func(addr string) { _, _ = s.pool.Get(addr) } // the error only says that it is not open yet
	return s
}

// to returns a connection for a key, or nil. If it has none to the primary, it returns the one to
// the current endpoint, which forwards.
func (s *binaryConns) to(key string) (conn *binaryconn.Conn, partition int) {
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
		conn, _ = s.pool.Get(s.view.Ring.Pick())
	}
	return conn, partition
}

// primaryAddress returns the address at which the client has reached the primary of a partition, or "".
func (s *binaryConns) primaryAddress(partition int) string {
	if !s.offered.Load() {
		return ""
	}
	routes := s.pool.Routes()
	if routes == nil {
		_, _ = s.pool.Get(s.view.Ring.Pick()) // this connection brings the routes for later calls
		return ""
	}
	if partition < 0 || partition >= len(routes.Primaries) || routes.Primaries[partition] < 0 {
		return ""
	}
	if conn := s.toNode(routes.Cluster, routes.Nodes[routes.Primaries[partition]]); conn != nil {
		return conn.Addr
	}
	return ""
}

// forBatch returns the connection for a batch with a key, or nil.
func (s *binaryConns) forBatch(op *operation, key string) (conn *binaryconn.Conn) {
	if op.write || op.id != nil { // a read with an ID ends a reservation on the primary
		conn, _ = s.to(key)
	} else {
		conn, _ = s.toRead(key)
	}
	return conn
}

// homeKey returns a key in the highest partition of a batch. The primary of that partition
// coordinates the batch, so any other node would have to forward it.
func (s *binaryConns) homeKey(commands []api.Command) string {
	home := commands[0].Key
	routes := s.pool.Routes()
	if routes == nil || len(commands) == 1 {
		return string(home)
	}
	highest := -1
	for i := range commands {
		partition := topology.PartitionOf(routes.Hash, string(commands[i].Key), len(routes.Primaries))
		if partition > highest {
			home = commands[i].Key
			highest = partition
		}
	}
	return string(home)
}

// fallBack prepares an operation for HTTP. While the binary connections work, no HTTP request goes to
// the current endpoint, so it may have hung unnoticed.
func (s *binaryConns) fallBack(op *operation) {
	addr := s.view.Ring.Pick()
	if s.offered.Load() && s.pool.Hangs(addr) {
		s.view.Ring.MarkSilent(addr)
		op.probe = true
	}
}

// toNode prefers an endpoint to the address that the node has in its cluster. That address may be
// out of reach from here, or lead to something else.
func (s *binaryConns) toNode(cluster string, n binaryconn.Node) *binaryconn.Conn {
	at := func(addr string) *binaryconn.Conn {
		conn, _ := s.pool.Get(addr)
		if conn != nil && conn.Identity == (binaryconn.Identity{Cluster: cluster, Node: n.ID}) {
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
	for _, addr := range s.view.Endpoints() {
		if conn := at(addr); conn != nil {
			s.endpoints.Store(n.ID, addr)
			return conn
		}
	}
	if _, _, err := net.SplitHostPort(n.Addr); err != nil || !n.Alive {
		return nil
	}
	conn := at(n.Addr)
	if conn == nil {
		// The connection may lead to another node, which has taken over the old address of this one.
		s.pool.ReplaceIf(n.Addr, s.view.HasMoved)
	}
	return conn
}

// waiter lets a goroutine wait for its calls.
type waiter struct {
	woken chan struct{}
	timer *time.Timer
}

func newWaiter() any {
	return &waiter{woken: make(chan struct{}, 1), timer: time.NewTimer(time.Hour)}
}

// Wake is called when one of the calls is done. It does not block.
func (w *waiter) Wake() {
	select {
	case w.woken <- struct{}{}:
	default:
	}
}

// exchange is one batch on a binary connection.
type exchange struct {
	conn     *binaryconn.Conn
	batch    api.Batch
	database int
	call     binaryconn.Call
	results  []api.Result
	// err is nil, of package api, or says why no answer has arrived.
	err error
}

// run sends the batches, and waits for their answers. If they may be repeated, it gives up when
// their node is silent.
func (s *binaryConns) run(ctx context.Context, deadline time.Time, repeatable bool, all ...*exchange) {
	w, _ := s.waiters.Get().(*waiter)
	defer s.waiters.Put(w)
	defer w.timer.Stop()
	left := time.Until(deadline)
	w.timer.Reset(min(left, pollInterval))
	for _, x := range all {
		x.send(w, left)
	}
	for _, x := range all {
		if x.err == nil {
			x.err = x.await(ctx, w, deadline, repeatable)
		}
		x.finish()
		for i := range x.results {
			s.readKeys.answered(x.batch.Commands[i].Key, x.results[i].Version)
		}
	}
}

func (x *exchange) send(w *waiter, timeout time.Duration) {
	request := message.FromBatch(x.batch)
	request.Database = x.database
	x.err = x.conn.Send(&x.call, request, binaryconn.Options{Timeout: timeout}, w)
	if x.err == nil {
		x.conn.Kick()
	}
}

// await returns nil when the call is done, or else why the caller should stop waiting.
func (x *exchange) await(ctx context.Context, w *waiter, deadline time.Time, repeatable bool) error {
	for !x.call.Done() {
		select {
		case <-w.woken:
		case <-ctx.Done():
			return ctx.Err()
		case <-w.timer.C:
			left := time.Until(deadline)
			w.timer.Reset(min(left, pollInterval))
			if left <= 0 || (repeatable && x.conn.Silent()) {
				return context.DeadlineExceeded
			}
		}
	}
	return nil
}

// finish takes the answer if it has arrived, even after the wait has failed. Otherwise it abandons
// the call.
func (x *exchange) finish() {
	if !x.call.Done() {
		if !errors.Is(x.err, binaryconn.ErrNotSent) {
			x.call.Abandon()
		}
		return
	}
	replies, err := x.call.Response(len(x.batch.Commands))
	x.err = err
	if err == nil {
		x.results = message.Results(replies)
	}
}

// failure describes a failed exchange as an attempt, for the verdict.
func (x *exchange) failure(write bool) attempt {
	a := attempt{write: write, sent: !errors.Is(x.err, binaryconn.ErrNotSent)}
	if e, ok := errors.AsType[*api.Error](x.err); ok {
		a.answer = &answer{apiErr: e}
	} else {
		a.err = x.err
	}
	return a
}

// pollInterval is how often a waiting operation checks its connection.
const pollInterval = 250 * time.Millisecond
