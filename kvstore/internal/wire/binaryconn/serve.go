package binaryconn

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// readTimeout ends a connection whose client does not even ping.
	readTimeout = 2 * time.Minute
	// roundRequests is how many requests start in one round at most.
	roundRequests = 128
)

// Handler serves the client of one binary connection.
type Handler interface {
	// Execute executes a request, as a task, and calls its Respond.
	Execute(t *task.Task, r *Incoming)
	// EndPipeline is called after [Conn.EndPipeline].
	EndPipeline(t *task.Task)
	// Ping returns the routes if they are newer than a version. Clients ping four times a second.
	// idle is set if no request is in flight, or has arrived since the last call.
	Ping(version uint64, idle bool) *Routes
}

// Served is the node's end of a binary connection.
type Served struct {
	out     writer
	writers sync.WaitGroup
	// input counts the multipart request that is arriving. Only the goroutine that reads uses it.
	input admission.Reservation
	// fromNode is set by [Served.TrustAsNode].
	fromNode bool
}

// NewServed returns the node's end of a connection from [Accept].
func NewServed(conn net.Conn, controller *admission.Controller) *Served {
	s := &Served{out: writer{conn: conn}}
	s.input = controller.ForConnection(evictor{conn}, controller.BinaryBuffers)
	s.out.backlog = &backlog{reservation: controller.ForConnection(evictor{conn}, controller.BinaryBuffers), evictable: true}
	s.out.backlog.taken.L = &s.out.mu
	return s
}

// TrustAsNode is for the connection of another node, which carries the requests of many clients. It is never
// evicted, and may send large requests, because a node sends only a few at a time: see package limits. It must
// be called before [Served.Serve].
func (s *Served) TrustAsNode() {
	s.fromNode = true
	s.out.backlog.evictable = false
}

// Incoming is a request that has arrived on a connection.
type Incoming struct {
	message.Request
	Options
	// Size is that of the encoded request, and ResponseSize that of the response, after [Incoming.Respond].
	Size, ResponseSize int
	// Memory is for the handler to count what the request reads. The connection releases it when it has sent
	// the response.
	Memory admission.Claim
	served *Served
	id     uint64
}

// Respond queues the replies or the error, which are sent at the end of the round.
func (r *Incoming) Respond(replies []message.Reply, err error) {
	encode := func(b []byte) []byte {
		extended := message.AppendResponse(b, replies, err)
		r.ResponseSize = len(extended) - len(b)
		return extended
	}
	r.served.out.addClaimed(kindResponse, r.id, encode, &r.Memory)
}

// Congested reports whether a response of this size would add to too many that the client has not
// read. A connection may take as much memory as is left for the others.
func (r *Incoming) Congested(size int) bool {
	return size > frameBytes && r.served.out.congested()
}

// flush sends the queued messages. It blocks in write if the client does not read.
func (s *Served) flush(write func() (more bool)) {
	claimed, small := s.out.claim()
	if !claimed {
		return
	}
	if small {
		more := write()
		if !more {
			return
		}
	}
	s.writers.Go(s.out.drain)
}

// Serve serves the connection until it ends, and waits for its requests. Each request is a task. It
// starts on the goroutine that has read it, and continues on a second one if it has to wait.
func (s *Served) Serve(h Handler) error {
	woken := make(chan struct{}, 1)
	ended := make(chan error, 1)
	alert := func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	}
	tasks := task.NewScheduler(alert)
	go func() {
		ended <- s.receive(h, tasks)
		alert()
	}()
	standby := newStandby(tasks, woken, alert)
	write := func() bool { return standby.during(s.out.write) }
	var round task.Round
	for range woken {
		tasks.Run(&round)
		s.flush(write)
		if len(ended) > 0 {
			if live, _ := tasks.Len(); live == 0 {
				break
			}
		}
	}
	tasks.Close()
	s.out.conn.Close()
	s.writers.Wait()
	s.out.releaseBacklog()
	return <-ended
}

// receive starts a task for each request. It runs a round whenever it would have to wait for the client.
func (s *Served) receive(h Handler, tasks *task.Scheduler) error {
	defer s.input.Release()
	in := reader{Reader: bufio.NewReaderSize(s.out.conn, frameBytes+headerBytes), limit: maxRequestBytes}
	if s.fromNode {
		in.limit = maxLargeRequestBytes
	}
	var round task.Round
	begun := 0   // frames since the last round
	idle := true // no request since the last ping
	for {
		if !in.complete() || begun >= roundRequests {
			tasks.Run(&round)
			s.flush(s.out.write)
			s.out.awaitShortBacklog()
			begun = 0
			_ = s.out.conn.SetReadDeadline(time.Now().Add(readTimeout)) // if it fails, so does the read
		}
		k, id, body, err := s.nextFrame(&in)
		if err != nil {
			return err
		}
		begun++
		switch k {
		case incomplete:
			continue
		case discarded:
			(&Incoming{served: s, id: id}).Respond(nil, errNoBuffers)
		case kindRequest:
			r, err := s.decode(id, body)
			if err != nil {
				return err
			}
			idle = false
			tasks.Go(func(t *task.Task) { h.Execute(t, r) })
		case kindFlush:
			tasks.Go(h.EndPipeline)
		case kindPing:
			live, _ := tasks.Len()
			s.pong(h.Ping(id, idle && live == 0))
			idle = true
		default:
			return fmt.Errorf("a frame has the unknown kind %d", k)
		}
	}
}

func (s *Served) decode(id uint64, body []byte) (*Incoming, error) {
	if len(body) < optionsBytes {
		return nil, errors.New("a request is cut short")
	}
	request, err := message.DecodeRequest(body[optionsBytes:])
	if err != nil {
		return nil, err
	}
	if request.Large && !s.fromNode {
		return nil, errors.New("a client has sent a large request")
	}
	return &Incoming{
		Request: request,
		Options: decodeOptions(body),
		Size:    len(body),
		served:  s,
		id:      id,
	}, nil
}

// Goodbye asks the client to close the connection after its last response. It blocks if the client does not read.
func (s *Served) Goodbye() {
	s.out.add(kindGoodbye, 0, nil)
	claimed, _ := s.out.claim()
	if claimed {
		s.out.drain()
	}
}
