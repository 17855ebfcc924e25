package resp

import (
	"errors"
	"math"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The requests that have arrived together wait among the answers until [client.settle] starts them.
// It has the store execute them together if that saves round trips, and otherwise one by one.

// gathered is the memory for the requests that wait. The input keeps only the bytes of their arguments.
type gathered struct {
	args     args
	commands []args
	requests []message.Request
	// until is the end of the wait for more of them, or zero before it has begun.
	until time.Time
}

// keep returns a command as a request that stays valid until the next read.
func (g *gathered) keep(a args) []args {
	first := len(g.args)
	g.args = append(g.args, a...)
	g.commands = append(g.commands, g.args[first:len(g.args):len(g.args)])
	last := len(g.commands) - 1
	return g.commands[last : last+1 : last+1]
}

// reset drops the references to the input, so that a large buffer can be freed.
func (g *gathered) reset() {
	if cap(g.args) > keptArguments {
		*g = gathered{}
		return
	}
	clear(g.args)
	clear(g.commands)
	clear(g.requests[:cap(g.requests)])
	g.until = time.Time{}
	g.args = g.args[:0]
	g.commands = g.commands[:0]
}

const (
	// restTime is how long a pipeline waits for its rest, after longPipeline commands have arrived.
	restTime     = 2 * time.Millisecond
	longPipeline = 8
)

// awaitRest reads on if the input ends in the middle of a long pipeline, because each part of that
// would take its own round trips. It reports whether more has arrived.
func (c *client) awaitRest() bool {
	if len(c.answers) < longPipeline || c.caller.Elsewhere != route.Forward || !c.in.MayExtend() {
		return false
	}
	if c.gathered.until.IsZero() {
		c.gathered.until = time.Now().Add(restTime)
	}
	left := time.Until(c.gathered.until)
	if left <= 0 || c.conn.backlog.empty() && !c.conn.receive(left) {
		return false
	}
	_ = c.in.Extend(&c.conn.backlog) // the backlog has data
	return true
}

// pace says how the next requests of a pipeline start.
type pace struct {
	// alone is the number of requests that start one by one, before others are tried together again.
	alone int
	// pause is the value of alone after the next conflict.
	pause int
	// most limits the requests that are tried together.
	most int
	// leastTimeout is what remains of the timeout, however long failed tries have taken.
	leastTimeout time.Duration
}

// backoff is the factor by which a pace changes after a failure.
const backoff = 4

// failed adapts the pace to an error of tried requests together.
func (p *pace) failed(tried int, err error) {
	switch {
	case errors.Is(err, route.ErrChanged):
		p.alone = p.pause
		p.pause *= backoff
	case errors.Is(err, api.ErrTooLarge) && tried > backoff:
		p.most = tried / backoff
	default:
		p.alone = math.MaxInt
	}
}

// settle executes the requests that wait, and sends all answers.
func (c *client) settle() {
	if len(c.answers) == 0 {
		return
	}
	timeout := c.caller.Timeout
	defer func() { c.caller.Timeout = timeout }()
	p := pace{pause: 1, most: maxAnswers, leastTimeout: timeout / 2}
	rest := c.answers
	for len(rest) > 0 {
		if p.alone == 0 && !c.broken {
			rest = c.runTogether(rest, &p)
		} else {
			rest = c.runAlone(rest, &p)
		}
	}
	c.answers = c.answers[:0]
	c.gathered.reset()
}

// sendAll sends answers whose requests have started.
func (c *client) sendAll(answers []answer) {
	if c.publisher { // so that their messages share the calls to other nodes
		for i := range answers {
			c.resolve(&answers[i])
		}
		c.activity.outdated = true
	}
	for i, a := range answers {
		answers[i] = answer{}
		c.send(a)
	}
	c.held = 0
}

// runTogether executes the first requests as one, and sends their answers. It returns the others.
func (c *client) runTogether(answers []answer, p *pace) (rest []answer) {
	store := c.server.opts.Store
	requests := c.gathered.requests[:0]
	for i := 0; i < len(answers) && len(requests) < p.most; i++ {
		if answers[i].commands != nil {
			requests = append(requests, message.Request{Commands: answers[i].commands})
		}
	}
	c.gathered.requests = requests
	if c.caller.Elsewhere != route.Forward || !store.GainsTogether(requests) {
		p.alone = max(1, len(requests))
		return answers
	}

	began := time.Now()
	results, err := c.doTogether(requests)
	if err != nil {
		c.caller.Timeout = max(c.caller.Timeout-time.Since(began), p.leastTimeout)
		p.failed(len(requests), err)
	}
	c.activity.outdated = true
	known := 0
	for _, result := range results {
		for answers[known].commands == nil {
			known++
		}
		c.held += message.Size(result.Replies...)
		answers[known].commands = nil
		answers[known].start.at = c.activity.now
		answers[known].placed = route.Ended(result)
		known++
	}
	c.sendAll(answers[:known])
	return answers[known:]
}

// doTogether calls the store. After a panic, any of the requests may have been executed.
func (c *client) doTogether(requests []message.Request) (results []route.Answer, err error) {
	defer func() {
		if value := recover(); value != nil {
			failure := c.server.opts.Recovered(value)
			for range requests {
				results = append(results, route.Answer{Err: failure})
			}
		}
	}()
	return c.server.opts.Store.DoTogether(&c.caller, requests)
}

// runAlone starts requests one by one, while the pace and the memory allow it, and sends their answers.
// It returns the others.
func (c *client) runAlone(answers []answer, p *pace) (rest []answer) {
	started := 0
	for n := 1; started < len(answers); n++ {
		a := &answers[started]
		if a.commands != nil {
			if p.alone == 0 && !c.broken || started > 0 && c.held >= maxHeld {
				break
			}
			p.alone = max(0, p.alone-1)
			c.start(a)
		}
		if started == 0 && a.outgoing == nil && (a.placed == nil || a.placed.Done()) {
			c.sendAll(answers[:1])
			answers = answers[1:]
		} else {
			started++
		}
		if n%visit == 0 {
			c.caller.Task.Yield()
		}
	}
	if started > 0 {
		c.server.opts.Store.EndPipeline(&c.caller)
		c.sendAll(answers[:started])
	}
	return answers[started:]
}

const errBroken = refusal("ERR not executed: the connection is broken")

// start returns when the request of an answer has its place, so that the next one may start. A panic
// fails only this answer.
func (c *client) start(a *answer) {
	defer func() {
		if value := recover(); value != nil {
			a.err = c.server.opts.Recovered(value)
		}
	}()
	request := message.Request{Commands: a.commands}
	a.commands = nil
	if c.broken {
		a.err = errBroken
		return
	}
	a.start.at = c.activity.now
	c.activity.outdated = true
	if a.divisible {
		a.reply, a.err = c.eachKey(request.Commands[0])
		c.held += message.Size(a.reply)
		return
	}
	a.placed = c.server.opts.Store.Place(&c.caller, request)
	c.held += a.placed.Size()
}
