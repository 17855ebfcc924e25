package binaryconn

import (
	"bufio"
	"errors"
	"fmt"
	"math"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// socketBytes is how much a socket accepts without blocking, even if the node reads nothing.
const socketBytes = 16 << 10

var (
	// ErrNotSent is returned if a connection takes no more requests.
	ErrNotSent = errors.New("the connection is closed, or the node does not answer on it")
	// ErrLost is returned for a request that may have been executed.
	ErrLost = errors.New("the connection broke before the answer")
	// ErrDropped is returned for a response that did not fit into [Options.Quota].
	ErrDropped = errors.New("the answer was dropped for lack of memory")
)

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
	// Addr is the address that was dialled, and remote the ip:port to which that has led.
	Addr, remote string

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
	// Window is for the long requests of a client. Without it, a burst would exceed the node's memory for
	// requests, and each rejected one would be sent twice.
	Window *admission.Window

	mu    sync.Mutex
	calls map[uint64]*Call
	// lastID is the ID of the latest call.
	lastID uint64
	// unanswered is the size of the requests that the node may not have read.
	unanswered int
}

// started lets an atomic integer hold a time of the monotonic clock.
var started = time.Now()

// Call is one RPC: a request that was sent, and later its response. The zero value is ready to use.
type Call struct {
	conn  *Conn
	id    uint64
	bytes int
	waker Waker
	// placed is one more than the size of the response, once the node has reported it.
	placed atomic.Int64
	// explanation is the result of [Call.TakeExplanation].
	explanation atomic.Pointer[[]trace.Wait]
	done        atomic.Bool
	answer      []byte
	err         error
	// claim counts the response towards [Options.Quota].
	claim   admission.Claim
	mayDrop bool
}

func newConn(conn net.Conn, id Identity, pool *Pool) *Conn {
	c := &Conn{
		Identity: id,
		out:      writer{conn: conn},
		pool:     pool,
		write:    make(chan struct{}, 1),
		closed:   make(chan struct{}),
		Window:   admission.NewWindow(),
		calls:    map[uint64]*Call{},
	}
	c.heard.Store(int64(time.Since(started)))
	return c
}

// LargeBytes returns about how many bytes of large responses have arrived so far. These arrive one after the
// other, so its growth shows that a response may be late because of other ones.
func (c *Conn) LargeBytes() int64 { return c.largeBytes.Load() }

// Usable reports whether the connection takes new requests.
func (c *Conn) Usable() bool { return !c.retired.Load() && !c.Silent() }

// Send queues a request, which the next Flush or Kick sends. The caller ends the call with
// [Call.Response] or [Call.Abandon]. The error is [ErrNotSent].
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

// Flush sends the queued messages, and does not block. It writes them itself if the socket is
// sure to take them, which saves waking a thread.
func (c *Conn) Flush() { c.flush(math.MaxInt) }

// Kick is like Flush, for a goroutine with one request. If other requests are in flight, their
// callers may be about to send more, so it leaves the write to a goroutine that waits for them.
func (c *Conn) Kick() { c.flush(1) }

// flush writes on the caller's goroutine if that cannot block, and at most maxCalls are in flight.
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

// Done reports whether the response has arrived, or never will.
func (call *Call) Done() bool { return call.done.Load() }

// Response returns the response to a call that is done. The error is of package api, [ErrLost] or [ErrDropped].
func (call *Call) Response(commands int) ([]message.Reply, error) {
	call.claim.Release()
	if call.err != nil {
		return nil, call.err
	}
	replies, err := message.DecodeResponse(call.answer)
	if errors.Is(err, message.ErrInvalid) || err == nil && len(replies) != commands {
		return nil, fmt.Errorf("%w: %w", ErrLost, message.ErrInvalid)
	}
	return replies, err
}

// Abandon ends a call without its response. The node may still execute the request.
func (call *Call) Abandon() {
	c := call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	call.claim.Release()     // the response may have just arrived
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

// retire makes the connection take no more requests, and closes it if none is in flight.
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
		case kindResponse:
			c.receiveResponse(id, body)
		case kindPlaced:
			c.receivePlaced(id, body)
		case kindExplanation:
			c.receiveExplanation(id, body)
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

func (c *Conn) receiveResponse(id uint64, body []byte) {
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
