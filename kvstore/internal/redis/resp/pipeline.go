package resp

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// maxQueued is the maximum number of commands of one client that are in flight.
	maxQueued = 1024
	// keptQueue is the largest capacity of the queue that an idle client keeps.
	keptQueue = 256
	// restTime is how long a pipeline waits for its rest. That begins again when the input buffer grows.
	restTime = 2 * time.Millisecond
)

const errBroken = refusal("ERR not executed: the connection is broken")

// pipeline collects the commands that have arrived together, so that they need not each wait for a
// commit. [pipeline.drain] passes their requests to the router as a [route.Pipeline], and sends the
// responses in order. The router decides whether the requests run one by one or as a group.
//
// Invariant: the queue is empty whenever [client.read] runs, because the commands point into the
// input buffer.
type pipeline struct {
	client *client
	// queue has a response for each command, in order. Each waits for its own request, or only
	// for the earlier responses.
	queue []response
	// unstarted has the requests that the router has not started yet.
	unstarted route.Pipeline
	// restDeadline ends [pipeline.awaitRest]. It is zero before the first such wait.
	restDeadline time.Time
	buffers      pipelineBuffers
}

// pipelinedRequest is the request for which a queued response waits. It has commands until it starts,
// then placed until its result is known, and then neither.
type pipelinedRequest struct {
	commands []args
	placed   route.Placed
	// divisible is set for a command that runs in parts if it is too large as a whole, as MGET does.
	divisible bool
}

// inFlight reports whether the request has started, and has not ended yet.
func (r *pipelinedRequest) inFlight() bool { return r.placed != nil && !r.placed.Done() }

// pipelineOf returns the pipeline of a client, and creates it on first use.
func pipelineOf(c *client) *pipeline {
	if c.features.pipeline == nil {
		c.features.pipeline = &pipeline{client: c}
	}
	return c.features.pipeline
}

func (p *pipeline) empty() bool { return len(p.queue) == 0 }

// addCommand adds a command on keys. It returns [errResponded] unless it rejects the command.
func (p *pipeline) addCommand(cmd *row, a args) error {
	if err := checkRead(cmd, a); err != nil {
		return err
	}
	r := response{key: cmd.FirstKey(a)}
	r.attached.mayPublish = cmd.Op == command.OpScript
	p.add(cmd, a, &r)
	return errResponded
}

// addDivisible adds a command that may have to run in parts.
func (p *pipeline) addDivisible(cmd *row, a args) {
	var r response
	r.attached.request.divisible = true
	p.add(cmd, a, &r)
}

// add responds to a command with r. Unless this node can serve it at once, the command stays
// attached to r, and starts later.
func (p *pipeline) add(cmd *row, a args, r *response) {
	if served := p.readLocally(cmd, a, r); !served {
		r.attached.request.commands = p.buffers.keep(a)
	}
	p.client.respond(*r)
}

// readLocally serves a read from this node's replicas, if no earlier command waits. It reports
// whether it has filled in r. A pipeline of such reads needs no memory for its commands.
func (p *pipeline) readLocally(cmd *row, a args, r *response) (served bool) {
	if !p.empty() || cmd.Writes() {
		return false
	}
	c := p.client
	c.single[0] = a
	c.memory.lendScratch()
	result, served := c.server.scripts.ReadHere(&c.caller, message.Request{Commands: c.single[:]})
	if !served {
		c.memory.releaseScratch() // the queue may run before this command ends
		return false
	}
	r.reply = takeReply(result.Replies, result.Err)
	r.err = result.Err
	return true
}

// enqueue appends a copy of r to the queue, and drains the queue if it is full.
func (p *pipeline) enqueue(r *response) {
	account := &p.client.memory
	p.queue = append(p.queue, *r)
	account.hold(message.Size(r.reply))
	if r.attached.exec != nil {
		account.hold(r.attached.exec.memory)
	}
	if len(p.queue) >= maxQueued || account.full() {
		p.drain()
	}
}

// awaitRest reads on if the input ends in the middle of a pipeline, because each part of that
// would wait for its own commit. It reports whether more has arrived.
func (p *pipeline) awaitRest() bool {
	c := p.client
	if p.empty() || c.in.Large() {
		return false
	}
	if c.in.Full() {
		if !c.in.Grow(c.memory.claimReadAhead) {
			return false
		}
		p.restDeadline = time.Time{}
	} else if !c.in.More() {
		return false
	}

	if p.restDeadline.IsZero() {
		p.restDeadline = time.Now().Add(restTime)
	}
	return time.Now().Before(p.restDeadline) && c.in.Extend(c.conn.inputUntil(p.restDeadline))
}

// drain executes the requests that wait, and sends all queued responses.
func (p *pipeline) drain() {
	if p.empty() {
		return
	}
	p.unstarted = route.Pipeline{Requests: p.buffers.requestsOf(p.queue)}
	admitRequests(p.client, p.unstarted.Requests...)
	rest := p.queue
	for len(rest) > 0 {
		rest = p.runSome(rest)
	}
	p.queue = p.queue[:0]
	p.unstarted = route.Pipeline{}
	p.restDeadline = time.Time{}
	p.buffers.reset()
}

// shrink frees the memory of a long queue, which must be empty.
func (p *pipeline) shrink() {
	if cap(p.queue) > keptQueue {
		p.queue = nil
	}
}

// runSome starts the requests of the first responses, and sends these responses. It returns the others.
// It stops when the replies hold too much memory, and before a group if earlier requests are in flight.
func (p *pipeline) runSome(queue []response) (rest []response) {
	c := p.client
	started := 0      // the responses before this index have started, and are not sent
	inFlight := false // one of them waits for the store
	for n := 1; started < len(queue); n++ {
		count := 1
		if request := &queue[started].attached.request; request.commands != nil {
			isFull := started > 0 && c.memory.full()
			if isFull || inFlight && !p.unstarted.OneByOne() {
				break
			}
			count = p.start(queue[started:])
			inFlight = inFlight || request.inFlight()
		}

		sendsNow := started == 0 && count > 0 && !inFlight && queue[0].attached.outgoing == nil
		if sendsNow {
			p.sendAll(queue[:count])
			queue = queue[count:]
		} else {
			started += count
		}
		if n%commandsPerYield == 0 {
			c.caller.Task.Yield()
		}
	}
	if started > 0 {
		c.server.opts.Store.EndPipeline(&c.caller)
		p.sendAll(queue[:started])
	}
	return queue[started:]
}

// start starts the request of the first response, and those of further responses if they run as a group
// with it. It returns the number of responses up to the last one that has started. That may be 0: see
// [route.Router.Place].
func (p *pipeline) start(queue []response) (count int) {
	c := p.client
	startedAt := c.activity.now
	c.activity.expireClock()
	placed := p.place(queue[0].attached.request.divisible)
	for _, request := range placed {
		for queue[count].attached.request.commands == nil {
			count++
		}
		r := &queue[count]
		r.attached.request = pipelinedRequest{placed: request}
		r.start.at = startedAt
		c.memory.hold(request.Size())
		count++
	}
	clear(placed)
	return count
}

// place passes the next requests to the router. divisible describes the first one. A panic fails only
// the requests that may have been executed.
func (p *pipeline) place(divisible bool) (placed []route.Placed) {
	c := p.client
	if c.out.broken {
		p.unstarted.Take()
		return []route.Placed{route.Ended{Err: errBroken}}
	}

	waiting := len(p.unstarted.Requests)
	defer func() {
		value := recover()
		if value == nil {
			return
		}
		if len(p.unstarted.Requests) == waiting {
			p.unstarted.Take() // or the same request would panic again and again
		}
		failed := route.Ended{Err: c.server.opts.Recovered(value)}
		placed = slices.Repeat([]route.Placed{failed}, waiting-len(p.unstarted.Requests))
	}()
	if divisible && p.unstarted.OneByOne() { // only its result shows whether it must run in parts
		r, err := executeDivisible(c, p.unstarted.Take().Commands[0])
		return []route.Placed{route.Ended{Replies: []reply{r}, Err: err}}
	}
	p.buffers.placed = c.server.scripts.Place(&c.caller, &p.unstarted, p.buffers.placed[:0])
	return p.buffers.placed
}

// sendAll waits for requests that have started, and sends their responses.
func (p *pipeline) sendAll(started []response) {
	c := p.client
	if c.features.publisher != nil {
		p.publishAll(started)
	}
	for i, r := range started {
		started[i] = response{}
		waits := r.attached.request.inFlight()
		p.awaitResult(&r)
		if waits {
			c.activity.expireClock()
		}
		c.send(&r)
	}
	c.memory.releaseReplies()
}

// publishAll starts to publish the messages of all responses before the first one is sent. The
// messages can then share their RPCs to other nodes.
func (p *pipeline) publishAll(started []response) {
	for i := range started {
		r := &started[i]
		p.awaitResult(r)
		if r.attached.mayPublish {
			publishAfter(p.client, r)
		}
	}
	p.client.activity.expireClock()
}

// awaitResult waits for the request of a response, if it has one, and fills in the result. All
// earlier responses must have theirs. A panic fails only this response.
func (p *pipeline) awaitResult(r *response) {
	placed := r.attached.request.placed
	if placed == nil {
		return
	}
	r.attached.request.placed = nil
	defer func() {
		if value := recover(); value != nil {
			r.err = p.client.server.opts.Recovered(value)
			r.attached.exec = nil
		}
	}()
	replies, err := placed.Wait()
	if r.attached.exec != nil {
		r.reply, r.err = r.attached.exec.finish(replies, err)
		return
	}
	r.reply = takeReply(replies, err)
	r.err = err
	publishFromScript(p.client, &r.reply)
}

// pipelineBuffers are the slices that a connection reuses from one pipeline to the next.
type pipelineBuffers struct {
	args     args
	commands []args
	requests []message.Request
	placed   []route.Placed
}

// keep returns a command as a list that stays valid until the next read. The reader keeps the bytes
// of the arguments for that long, but reuses their slice for the next command.
func (b *pipelineBuffers) keep(a args) []args {
	first := len(b.args)
	b.args = append(b.args, a...)
	b.commands = append(b.commands, b.args[first:len(b.args):len(b.args)])
	last := len(b.commands) - 1
	return b.commands[last : last+1 : last+1]
}

// requestsOf returns the requests for which the responses wait.
func (b *pipelineBuffers) requestsOf(queue []response) []message.Request {
	for i := range queue {
		if commands := queue[i].attached.request.commands; commands != nil {
			b.requests = append(b.requests, message.Request{Commands: commands})
		}
	}
	return b.requests
}

// reset drops the references to the input, so that a large buffer can be freed.
func (b *pipelineBuffers) reset() {
	if cap(b.args) > keptArguments {
		*b = pipelineBuffers{}
		return
	}
	clear(b.args)
	clear(b.commands)
	clear(b.requests)
	b.args = b.args[:0]
	b.commands = b.commands[:0]
	b.requests = b.requests[:0]
}
