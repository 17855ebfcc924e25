package resp

import (
	"errors"
	"net"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// loop is an event loop that serves many clients from one goroutine. With a
// goroutine for each client, each command would cost a wake-up.
//
// In each round, the loop reads the commands that have arrived, starts them
// together, and answers those that are done. It never waits for a disk or another
// node. A client that needs that gets its own goroutine for a while, and then
// returns to the loop.
type loop struct {
	server    *Server
	poller    *poller
	pipelines PipelineGroup

	mu sync.Mutex
	// arrived are new clients, and clients that return from their own goroutine.
	// notified are clients whose pipelines have reported progress.
	arrived, notified []*client
	// asleep is true while the loop waits for events and must be woken for anything
	// else. It is false once the poller is closed.
	asleep bool
	// stopping and killing are requests to the loop, and news is set until it has
	// read them. A failed loop accepts no clients.
	stopping, killing, news, failed bool

	// Only the loop's goroutine uses the following fields.
	clients map[int32]*client // by file descriptor
	// due clients are served in this round. leaving clients get their own goroutine
	// at the end of the round.
	due, leaving []*client
	// served and newcomers are the lists of due and arrived clients that the loop
	// is processing.
	served, newcomers []*client
	// away is the number of clients that have their own goroutine.
	away int
	// awaited is the number of clients that wait for a commit.
	awaited int
	// ending: the loop reads no more commands.
	ending bool
	now    time.Time
	sweeps time.Time // time of the next sweep
}

// polled is the loop's state of a client.
type polled struct {
	*polledConn
	// need is what the client waits for, since the time since. bytes is the value
	// of moved at that time.
	need  need
	since time.Time
	bytes uint64
	// memory is the client's share of Server.memory.
	memory int
	// due: the client is in loop.due. away: it has its own goroutine. closed: its
	// connection is closed.
	due, away, closed bool
	// notified: the client is in loop.notified. The field is protected by loop.mu.
	notified bool
}

func newLoop(s *Server) (*loop, error) {
	p, err := newPoller()
	if err != nil {
		return nil, err
	}
	return &loop{server: s, poller: p, pipelines: s.opts.NewPipelineGroup(), clients: map[int32]*client{}}, nil
}

// take makes the loop serve a new connection, and returns its client. It returns
// nil if the loop cannot serve this connection.
func (l *loop) take(conn net.Conn, id int64) *client {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed {
		return nil
	}
	translated := throughGateway(conn)
	fd := detach(conn)
	if fd < 0 {
		return nil
	}
	own := &polledConn{fd: fd}
	c := newClient(l.server, own, id)
	c.translated = translated
	c.polled.polledConn = own
	c.pipeline = l.pipelines.NewPipeline(l.server.opts.Timeout, func() { l.notify(c) })
	c.counted = l.server.conns.Add(own)
	l.arrived = append(l.arrived, c)
	l.wake()
	return c
}

// comeBack returns a client from its own goroutine to the loop.
func (l *loop) comeBack(c *client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.arrived = append(l.arrived, c)
	l.wake()
}

// notify reports that the pipeline of a client has made progress.
func (l *loop) notify(c *client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !c.polled.notified {
		c.polled.notified = true
		l.notified = append(l.notified, c)
		l.wake()
	}
}

// wake wakes the loop if it is asleep. The caller holds l.mu.
func (l *loop) wake() {
	if l.asleep {
		l.asleep = false
		l.poller.wake()
	}
}

// stop makes the loop close each client after its commands are answered. The loop
// ends with the last client.
func (l *loop) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopping, l.news = true, true
	l.wake()
}

// kill makes the loop close all connections at once.
func (l *loop) kill() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopping, l.killing, l.news = true, true, true
	l.wake()
}

// fail closes all connections after an error of the poller. New clients then get
// their own goroutines.
func (l *loop) fail(err error) {
	l.mu.Lock()
	first := !l.failed
	l.failed = true
	l.mu.Unlock()
	if first {
		l.server.opts.Logger.Error("closing the connections of RESP clients", "err", err)
		l.kill()
	}
}

// run serves clients until the loop is stopped and the last client is closed.
func (l *loop) run() {
	defer l.poller.close()
	for {
		events, err := l.wait()
		if err != nil {
			l.fail(err)
		}
		l.now = time.Now()
		for i := range events {
			l.handleEvent(&events[i])
		}
		killing := l.receive()
		if l.now.After(l.sweeps) {
			l.sweep()
		}
		if l.ending {
			l.closeIdle(killing)
		}
		l.serve()
		l.relieve()
		l.pipelines.Flush()
		l.give()
		if l.ending && len(l.clients) == 0 && l.away == 0 {
			return
		}
	}
}

// wait returns the events on connections. If there is nothing to do, it blocks
// until an event, a call of wake, or the next sweep.
func (l *loop) wait() ([]unix.EpollEvent, error) {
	if len(l.due) > 0 {
		return l.poller.wait(0)
	}
	events, err := l.poller.wait(0)
	if len(events) > 0 || err != nil {
		return events, err
	}
	if l.awaited > 0 || l.away > 0 {
		runtime.Gosched() // the goroutine that commits may need this processor
	}
	timeout := l.sleep()
	events, err = l.poller.wait(timeout)
	if timeout != 0 {
		l.mu.Lock()
		l.asleep = false
		l.mu.Unlock()
	}
	return events, err
}

// sleep returns how long the loop may block, in milliseconds. If it may block,
// sleep sets asleep.
func (l *loop) sleep() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.arrived) > 0 || len(l.notified) > 0 || l.news {
		return 0
	}
	l.asleep = true
	if len(l.clients) == 0 {
		return -1
	}
	return int(max(0, time.Until(l.sweeps)).Milliseconds()) + 1
}

// handleEvent processes an event on a connection.
func (l *loop) handleEvent(e *unix.EpollEvent) {
	if l.poller.woken(e) {
		return
	}
	c := l.clients[e.Fd]
	if c == nil {
		return
	}
	const over = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR
	if e.Events&(unix.EPOLLIN|over) != 0 {
		c.polled.readable = true
	}
	if e.Events&over != 0 {
		c.polled.hungUp = true
	}
	l.enqueue(c)
}

// enqueue adds a client to those that are served in this round.
func (l *loop) enqueue(c *client) {
	if p := &c.polled; !p.due && !p.away && !p.closed {
		p.due = true
		l.due = append(l.due, c)
	}
}

// receive processes everything that other goroutines have passed to the loop:
// clients, progress of pipelines, and requests to stop.
func (l *loop) receive() (killing bool) {
	l.mu.Lock()
	l.newcomers, l.arrived = l.arrived, l.newcomers[:0]
	for _, c := range l.notified {
		c.polled.notified = false
		if c.polled.need == commit {
			l.enqueue(c)
		}
	}
	clear(l.notified)
	l.notified = l.notified[:0]
	l.ending, killing, l.news = l.stopping, l.killing, false
	l.mu.Unlock()
	for _, c := range l.newcomers {
		l.welcome(c)
	}
	clear(l.newcomers)
	return killing
}

// welcome starts to serve a client that is new or has returned from its own
// goroutine.
func (l *loop) welcome(c *client) {
	p := &c.polled
	if p.away {
		p.away = false
		l.away--
	} else {
		l.clients[int32(p.fd)] = c
		if err := l.poller.add(p.fd); err != nil {
			l.server.opts.Logger.Warn("cannot accept a RESP client", "err", err)
			l.close(c)
			return
		}
	}
	l.enqueue(c)
}

// serve serves all due clients. Each can continue until it has to wait or has used
// its share of the round.
func (l *loop) serve() {
	l.due, l.served = l.served[:0], l.due
	for _, c := range l.served {
		c.polled.due = false
		if !c.polled.closed {
			l.rest(c, l.advance(c))
		}
	}
	clear(l.served)
}

// advance serves one client. It reads from the connection at most once.
func (l *loop) advance(c *client) need {
	n := c.serve()
	switch {
	case n == again:
		l.enqueue(c)
		return n
	case n == input && l.ending:
		return end
	case n != input || !c.polled.readable:
		return n
	}
	switch err := c.in.fill(); {
	case errors.Is(err, errWait):
		return input
	case err != nil:
		return end
	}
	if n = c.serve(); n == again || n == input && c.polled.readable {
		l.enqueue(c)
	}
	return n
}

// rest records what a client waits for, and closes it or schedules its own
// goroutine if necessary.
func (l *loop) rest(c *client, n need) {
	if p := &c.polled; p.need != n || p.bytes != p.moved {
		p.since, p.bytes = l.now, p.moved
	}
	l.needs(c, n)
	l.count(c, c.memory())
	if n == input {
		c.counted.SetIdle(l.now)
	} else {
		c.counted.SetBusy()
	}
	switch n {
	case end:
		l.close(c)
	case ownGoroutine:
		c.polled.away = true
		l.away++
		l.leaving = append(l.leaving, c)
	default:
	}
}

// count records how much memory a client uses.
func (l *loop) count(c *client, memory int) {
	if more := memory - c.polled.memory; more != 0 {
		l.server.memory.Add(int64(more))
		c.polled.memory = memory
	}
}

// relieve closes clients while all clients together use too much memory. It starts
// with the client that has made the server wait longest.
func (l *loop) relieve() {
	for l.server.overLimit() {
		var slowest *client
		for _, c := range l.clients {
			p := &c.polled
			waits := !p.away && !p.due && (p.need == room || p.need == input)
			if waits && p.memory > keptBuffer && (slowest == nil || p.since.Before(slowest.polled.since)) {
				slowest = c
			}
		}
		if slowest == nil {
			return
		}
		slowest.logEviction()
		l.close(slowest)
	}
}

// needs records what a client waits for.
func (l *loop) needs(c *client, n need) {
	if c.polled.need == commit {
		l.awaited--
	}
	if n == commit {
		l.awaited++
	}
	c.polled.need = n
}

// give starts goroutines for the clients that need to block.
func (l *loop) give() {
	for i, c := range l.leaving {
		l.leaving[i] = nil
		l.server.wg.Go(func() {
			c.mayBlock = true
			c.serve()
			c.pipeline.End()
			c.mayBlock = false
			l.comeBack(c)
		})
	}
	l.leaving = l.leaving[:0]
}

// sweepsPerTimeout is the number of sweeps within the shortest client timeout.
const sweepsPerTimeout = 25

// sweep closes clients that have exceeded a timeout. It also serves those that wait
// for a commit, because pipelines do not report timeouts.
func (l *loop) sweep() {
	o := &l.server.opts
	l.sweeps = l.now.Add(min(o.Timeout, o.IdleTimeout, o.WriteTimeout) / sweepsPerTimeout)
	for _, c := range l.clients {
		if c.polled.away || c.polled.due {
			continue
		}
		switch waited := l.now.Sub(c.polled.since); {
		case c.polled.need == commit:
			l.enqueue(c)
		case c.polled.need == input && waited > o.IdleTimeout, c.polled.need == room && waited > o.WriteTimeout:
			l.close(c)
		}
	}
}

// closeIdle closes the clients that are completely answered, or all clients.
func (l *loop) closeIdle(all bool) {
	for _, c := range l.clients {
		switch {
		case all && c.polled.away:
			// The client's goroutine may be using the descriptor, so do not close
			// it yet.
			_ = unix.Shutdown(c.polled.fd, unix.SHUT_RDWR)
		case all, c.polled.need == input && !c.polled.away:
			l.close(c)
		}
	}
}

// close closes a client. Batches in progress refer to the client until they are
// committed, so close releases its memory now.
func (l *loop) close(c *client) {
	c.polled.closed = true
	l.needs(c, end)
	l.count(c, 0)
	c.in, c.out, c.answers, c.pipeline, c.transaction = nil, nil, nil, nil, nil
	c.request, c.asked, c.held = request{}, asked{}, held{}
	delete(l.clients, int32(c.polled.fd))
	c.counted.Remove()
	_ = unix.Close(c.polled.fd)
	l.server.forget(c)
}
