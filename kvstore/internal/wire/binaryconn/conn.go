package binaryconn

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	pingEvery = 250 * time.Millisecond
	// maxSilence is how long a node may leave pings unanswered and still get new requests. The
	// kernel of a node that hangs would accept them, and leave their outcome unknown.
	maxSilence = time.Second
	// maxIdle is how long a connection without requests stays open.
	maxIdle = 15 * time.Second
	// socketBytes is how much a socket accepts without blocking, even if the node reads nothing.
	socketBytes = 16 << 10
)

var (
	// ErrNotSent is returned if a connection takes no more requests.
	ErrNotSent = errors.New("the connection is closed, or the node does not answer on it")
	// ErrLost is returned for a request that may have been executed.
	ErrLost = errors.New("the connection broke before the answer")
	// ErrDropped is returned for an answer that did not fit into [Options.Quota].
	ErrDropped = errors.New("the answer was dropped for lack of memory")
)

// Options say how a node executes a request.
type Options struct {
	// Timeout is how long the caller waits.
	Timeout time.Duration
	// NoForward refuses the request if the node is not the primary.
	NoForward bool
	// Pipelined asks the node to report when the request has its place in the log. It need not
	// write the log before [Conn.EndPipeline].
	Pipelined bool

	// The other fields are not sent. Quota, if set, counts the answer from its arrival until the caller takes
	// it. MayDrop lets the connection drop an answer that does not fit, unless the node has reported its place.
	Quota   *memory.Quota
	MayDrop bool
}

const (
	flagNoForward = 1 << iota
	flagPipelined
)

// optionsBytes is the size of encoded options: the flags, and the timeout in milliseconds.
const optionsBytes = 1 + 4

func appendOptions(b []byte, o Options) []byte {
	var flags byte
	if o.NoForward {
		flags |= flagNoForward
	}
	if o.Pipelined {
		flags |= flagPipelined
	}
	millis := min(max(1, o.Timeout.Milliseconds()), math.MaxUint32)
	b = append(b, flags)
	return le.AppendUint32(b, uint32(millis))
}

func decodeOptions(b []byte) Options {
	return Options{
		NoForward: b[0]&flagNoForward != 0,
		Pipelined: b[0]&flagPipelined != 0,
		Timeout:   time.Duration(le.Uint32(b[1:])) * time.Millisecond,
	}
}

// Waker waits for a call. The connection calls Wake when the call makes progress. Wake must not block.
type Waker interface{ Wake() }

// Conn is the client's end of a binary connection. It is safe for concurrent use.
//
// Invariants:
//   - A call is in calls from Send until it is done or abandoned. Its waker is woken only in that time.
//   - Once retired is set, it stays set and calls only shrinks. The connection closes when it is empty.
//   - When the connection breaks, each call in calls ends with [ErrLost]. None is sent again.
//   - Only the goroutine that has the writer's claim writes to the socket.
type Conn struct {
	Identity
	// Addr is the address that was dialled.
	Addr string
	out  writer
	pool *Pool
	// write wakes the goroutine that writes, and closed ends it.
	write  chan struct{}
	closed chan struct{}
	// heard is when the last frame arrived, as the time since started.
	heard   atomic.Int64
	retired atomic.Bool
	// largeBytes is the result of [Conn.LargeBytes].
	largeBytes atomic.Int64

	mu    sync.Mutex
	calls map[uint64]*Call
	// lastID is the ID of the latest call.
	lastID uint64
	// unanswered is the size of the requests that the node may not have read.
	unanswered int
}

// started lets an atomic integer hold a time of the monotonic clock.
var started = time.Now()

// Call is a request that was sent. The zero value is ready to use.
type Call struct {
	conn  *Conn
	id    uint64
	bytes int
	waker Waker
	// placed is one more than the size of the answer, once the node has reported it.
	placed atomic.Int64
	done   atomic.Bool
	answer []byte
	err    error
	// claim counts the answer towards [Options.Quota].
	claim   memory.Claim
	mayDrop bool
}

func newConn(conn net.Conn, id Identity, pool *Pool) *Conn {
	c := &Conn{
		Identity: id,
		out:      writer{conn: conn},
		pool:     pool,
		write:    make(chan struct{}, 1),
		closed:   make(chan struct{}),
		calls:    map[uint64]*Call{},
	}
	c.heard.Store(int64(time.Since(started)))
	return c
}

// Silent reports whether the node has stopped answering.
func (c *Conn) Silent() bool { return time.Since(started)-time.Duration(c.heard.Load()) > maxSilence }

// LargeBytes returns about how many bytes of large answers have arrived so far. These arrive one after the
// other, so its growth shows that an answer may be late because of other ones.
func (c *Conn) LargeBytes() int64 { return c.largeBytes.Load() }

// Usable reports whether the connection takes new requests.
func (c *Conn) Usable() bool { return !c.retired.Load() && !c.Silent() }

// Send queues a request, which the next Flush or Kick sends. The caller ends the call with
// [Call.Answer] or [Call.Abandon]. The error is [ErrNotSent].
func (c *Conn) Send(call *Call, r message.Request, o Options, w Waker) error {
	size := message.RequestBytes(r) + headerBytes
	c.mu.Lock()
	if c.retired.Load() {
		c.mu.Unlock()
		return ErrNotSent
	}
	c.lastID++
	*call = Call{conn: c, id: c.lastID, bytes: size, waker: w, claim: o.Quota.NewClaim(), mayDrop: o.MayDrop}
	c.calls[call.id] = call
	c.unanswered += size
	c.mu.Unlock()
	c.out.add(kindRequest, call.id, func(b []byte) []byte {
		b = appendOptions(b, o)
		return message.AppendRequest(b, r)
	})
	return nil
}

// EndPipeline queues the message that no more pipelined requests follow for now.
func (c *Conn) EndPipeline() { c.out.add(kindFlush, 0, nil) }

// Flush sends the queued messages, and does not block. It writes them itself if the socket is
// sure to take them, which saves waking a thread.
func (c *Conn) Flush() { c.flush(math.MaxInt) }

// Kick is like Flush, for a goroutine with one request. If other requests are under way, their
// callers may be about to send more, so it leaves the write to a goroutine that waits for them.
func (c *Conn) Kick() { c.flush(1) }

// flush writes on the caller's goroutine if that cannot block, and at most maxCalls are under way.
// Otherwise it hands the write to the goroutine of the connection.
func (c *Conn) flush(maxCalls int) {
	claimed, small := c.out.claim()
	if !claimed {
		return
	}
	c.mu.Lock()
	inline := small && len(c.calls) <= maxCalls && c.unanswered <= socketBytes
	c.mu.Unlock()
	if inline {
		more := c.out.write()
		if !more {
			return
		}
	}
	c.write <- struct{}{} // only the goroutine with the claim sends, so there is room
}

// Placed returns the size of the answer once the request has its place in the log.
func (call *Call) Placed() (size int, ok bool) {
	n := call.placed.Load()
	return int(n - 1), n > 0
}

// Done reports whether the answer has arrived, or never will.
func (call *Call) Done() bool { return call.done.Load() }

// Answer returns the answer to a call that is done. The error is of package api, [ErrLost] or [ErrDropped].
func (call *Call) Answer(commands int) ([]message.Reply, error) {
	call.claim.Release()
	if call.err != nil {
		return nil, call.err
	}
	replies, err := message.DecodeAnswer(call.answer)
	if errors.Is(err, message.ErrInvalid) || err == nil && len(replies) != commands {
		return nil, fmt.Errorf("%w: %w", ErrLost, message.ErrInvalid)
	}
	return replies, err
}

// Abandon ends a call without its answer. The node may still execute the request.
func (call *Call) Abandon() {
	c := call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	call.claim.Release()     // the answer may have just arrived
	delete(c.calls, call.id) // its bytes stay unanswered, because they may still be in the socket
}

// finish ends a call. The caller holds the lock, and must not use the call afterwards.
func (c *Conn) finish(call *Call, answer []byte, err error) {
	delete(c.calls, call.id)
	c.unanswered -= call.bytes
	w := call.waker
	call.answer = answer
	call.err = err
	call.done.Store(true)
	w.Wake()
}

// retire makes the connection take no more requests, and closes it if none is under way.
func (c *Conn) retire() (closed bool) {
	c.mu.Lock()
	c.retired.Store(true)
	closed = len(c.calls) == 0
	c.mu.Unlock()
	if closed {
		c.close()
	}
	return closed
}

func (c *Conn) close() {
	_ = c.out.conn.SetDeadline(time.Unix(1, 0)) // TLS would wait to announce the end
	c.out.conn.Close()
}

// run serves the connection until it is closed.
func (c *Conn) run() {
	var others sync.WaitGroup
	others.Go(c.send)
	others.Go(c.watch)
	err := c.receive()
	c.mu.Lock()
	c.retired.Store(true)
	for _, call := range c.calls {
		c.finish(call, nil, fmt.Errorf("%w: %w", ErrLost, err))
	}
	c.mu.Unlock()
	c.close()
	close(c.closed)
	others.Wait()
}

// send writes what flush hands over.
func (c *Conn) send() {
	for {
		select {
		case <-c.closed:
			return
		case <-c.write:
			runtime.Gosched() // callers that are ready add their requests
			c.out.drain()
		}
	}
}

// receive reads frames until the connection fails.
func (c *Conn) receive() error {
	in := reader{Reader: bufio.NewReaderSize(c.out.conn, 2*frameBytes), limit: maxAnswerBytes}
	for {
		k, id, body, err := in.next()
		if err != nil {
			return err
		}
		if !in.complete() { // once for all frames that have arrived together
			c.heard.Store(int64(time.Since(started)))
		}
		switch k {
		case incomplete:
			c.largeBytes.Add(frameBytes)
		case kindAnswer:
			c.receiveAnswer(id, body)
		case kindPlaced:
			c.receivePlaced(id, body)
		case kindPong:
			c.receivePong(body)
		case kindGoodbye:
			c.retired.Store(true)
		}
		if c.retired.Load() {
			c.retire()
		}
	}
}

func (c *Conn) receiveAnswer(id uint64, body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	call := c.calls[id]
	if call == nil {
		return
	}
	if !call.claim.TrySet(len(body)) {
		if _, placed := call.Placed(); call.mayDrop && !placed {
			c.finish(call, nil, ErrDropped)
			return
		}
		call.claim.Set(len(body))
	}
	c.finish(call, body, nil)
}

func (c *Conn) receivePlaced(id uint64, body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if call := c.calls[id]; call != nil && len(body) == 4 {
		call.placed.Store(1 + int64(le.Uint32(body)))
		call.waker.Wake()
	}
}

func (c *Conn) receivePong(body []byte) {
	if len(body) == 0 {
		return
	}
	routes := new(Routes)
	if err := json.Unmarshal(body, routes); err == nil {
		c.pool.learn(c, routes)
	}
}

// watch pings the node, and retires the connection when it is idle or the node is silent.
func (c *Conn) watch() {
	tick := time.NewTicker(pingEvery)
	defer tick.Stop()
	var seenID uint64
	usedAt := time.Now()
	for {
		c.mu.Lock()
		if c.lastID != seenID {
			seenID = c.lastID
			usedAt = time.Now()
		}
		c.mu.Unlock()
		switch {
		case c.Silent():
			c.retire()
			if c.pool.isDown(c.Node) {
				c.close()
			}
		case c.retired.Load(), time.Since(usedAt) > maxIdle, !c.pool.accepts(c.Cluster):
			c.retire()
		}
		c.out.add(kindPing, c.pool.routesVersion(c), nil)
		c.flush(-1) // never on this goroutine, which must not block
		select {
		case <-c.closed:
			return
		case <-tick.C:
		}
	}
}
