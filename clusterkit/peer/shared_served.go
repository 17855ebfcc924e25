package peer

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"sync"
)

// framesAtOnce is how many frames a connection reads before it lets their handlers run. Otherwise a burst
// of calls would put thousands of goroutines ahead of the node's other work.
const framesAtOnce = 64

// servedConn is the end of a connection that answers the calls.
type servedConn struct {
	server    *SharedServer
	link      *link
	answering sync.WaitGroup

	mu sync.Mutex
	// cancels ends the context of each call that has no answer yet.
	cancels map[uint64]context.CancelFunc
}

func newServedConn(s *SharedServer, l *link) *servedConn {
	return &servedConn{server: s, link: l, cancels: map[uint64]context.CancelFunc{}}
}

// run serves the connection until it ends, and waits for its handlers.
func (c *servedConn) run() {
	f, err := c.link.receive() // the handshake demands that the caller sends first
	if err != nil {
		return
	}
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { c.link.write(c.isDrained) })
	cancelFlush := context.AfterFunc(c.server.accepting, c.link.flush)
	defer cancelFlush()

	defer c.answering.Wait()
	connected, disconnect := context.WithCancel(context.Background())
	defer disconnect()
	defer c.link.close()
	for frames := 1; err == nil && c.handle(connected, f) == nil; frames++ {
		if frames%framesAtOnce == 0 {
			runtime.Gosched()
		}
		f, err = c.link.receive()
	}
}

// isDrained reports whether the server shuts down, and all answers are queued.
func (c *servedConn) isDrained() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.cancels) == 0 && c.server.accepting.Err() != nil
}

// handle begins or cancels a call.
func (c *servedConn) handle(connected context.Context, f frame) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch f.kind {
	case kindHeartbeat:
	case kindCall:
		if int(f.number) > len(f.body) {
			return fmt.Errorf("a call of %d bytes has a path of %d", len(f.body), f.number)
		}
		ctx, cancel := context.WithCancel(connected)
		c.cancels[f.id] = cancel
		c.answering.Go(func() {
			defer cancel()
			c.answer(ctx, f)
		})
	case kindCancel:
		if cancel := c.cancels[f.id]; cancel != nil {
			cancel()
		}
	default:
		return fmt.Errorf("a frame has the unknown kind %d", f.kind)
	}
	return nil
}

// answer runs the handler for a call, and sends its answer.
func (c *servedConn) answer(ctx context.Context, call frame) {
	acknowledge := func() { c.link.queue(frame{kind: kindAcknowledgement, id: call.id}) }
	request := &http.Request{
		Method: http.MethodPost,
		URL:    &url.URL{Path: string(call.body[:call.number])},
		Body:   io.NopCloser(bytes.NewReader(call.body[call.number:])),
	}
	request = request.WithContext(context.WithValue(ctx, acknowledgeKey{}, acknowledge))
	a := respond(c.server.handler, request)

	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.cancels, call.id)
	c.link.queue(frame{kind: kindAnswer, id: call.id, number: uint16(a.status), body: a.body})
	// No caller waits for the news that a call has failed which it has cancelled.
	if a.succeeded() || ctx.Err() == nil {
		c.link.flush()
	}
}

// respond returns the answer of a handler. As with net/http, a panic fails only its own call.
func respond(handler http.Handler, request *http.Request) (a reply) {
	defer func() {
		if value := recover(); value != nil {
			a = reply{status: http.StatusInternalServerError, body: fmt.Append(nil, "panic: ", value)}
		}
	}()
	w := &replyWriter{header: http.Header{}}
	handler.ServeHTTP(w, request)
	if w.body.Len() > maxFrameBytes {
		return reply{status: http.StatusInternalServerError, body: []byte("the answer is too large")}
	}
	return reply{status: cmp.Or(w.status, http.StatusOK), body: w.body.Bytes()}
}

// replyWriter is an [http.ResponseWriter] that collects an answer.
type replyWriter struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (r *replyWriter) Header() http.Header { return r.header }

func (r *replyWriter) WriteHeader(status int) { r.status = status }

func (r *replyWriter) Write(b []byte) (int, error) { return r.body.Write(b) }

type acknowledgeKey struct{}

// Acknowledge tells the caller that a handler has begun to wait, with a deferred message. The route
// defines what else that means. ctx is the context of the request. Acknowledge does nothing if the
// request has not come through a [SharedServer].
func Acknowledge(ctx context.Context) {
	if acknowledge, ok := ctx.Value(acknowledgeKey{}).(func()); ok {
		acknowledge()
	}
}
