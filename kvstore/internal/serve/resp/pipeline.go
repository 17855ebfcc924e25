package resp

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The requests that have arrived together wait among the answers until [client.settle] starts them.
// They form a [route.Pipeline], so the router decides whether they run one by one or as a group.

// gathered is the memory for the requests that wait. The input keeps only the bytes of their arguments.
type gathered struct {
	args     args
	commands []args
	requests []message.Request
	// pipeline has the requests that have not started, and placed is the memory for those that start next.
	pipeline route.Pipeline
	placed   []route.Placed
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
	clear(g.requests)
	g.pipeline = route.Pipeline{}
	g.until = time.Time{}
	g.args = g.args[:0]
	g.commands = g.commands[:0]
	g.requests = g.requests[:0]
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

// settle executes the requests that wait, and sends all answers.
func (c *client) settle() {
	if len(c.answers) == 0 {
		return
	}
	c.fillPipeline()
	rest := c.answers
	for len(rest) > 0 {
		rest = c.runSome(rest)
	}
	c.answers = c.answers[:0]
	c.gathered.reset()
}

// fillPipeline puts the request of each answer that waits into the pipeline.
func (c *client) fillPipeline() {
	g := &c.gathered
	for i := range c.answers {
		if commands := c.answers[i].commands; commands != nil {
			g.requests = append(g.requests, message.Request{Commands: commands})
		}
	}
	g.pipeline = route.Pipeline{Requests: g.requests}
}

// runSome starts the requests of the first answers, and sends these answers. It returns the others.
// It stops when the answers hold too much memory, and before a group if earlier requests are under way.
func (c *client) runSome(answers []answer) (rest []answer) {
	started := 0      // the answers before this index have started, and are not sent
	underWay := false // one of them waits for the store
	for n := 1; started < len(answers); n++ {
		count := 1
		if answers[started].commands != nil {
			isFull := started > 0 && c.held >= maxHeld
			if isFull || underWay && !c.gathered.pipeline.OneByOne() {
				break
			}
			count = c.start(answers[started:])
			underWay = underWay || answers[started].waitsForStore()
		}

		sendsNow := started == 0 && count > 0 && !underWay && answers[0].outgoing == nil
		if sendsNow {
			c.sendAll(answers[:count])
			answers = answers[count:]
		} else {
			started += count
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
	c.dropHeld()
}

// start starts the request of the first answer, and those of further answers if they run as a group with
// it. It returns the number of answers up to the last one that has started. That may be 0: see
// [route.Router.Place].
func (c *client) start(answers []answer) (count int) {
	startedAt := c.activity.now
	c.activity.outdated = true
	placed := c.place(answers[0].divisible)
	for _, request := range placed {
		for answers[count].commands == nil {
			count++
		}
		a := &answers[count]
		a.commands = nil
		a.placed = request
		a.start.at = startedAt
		c.held += request.Size()
		count++
	}
	clear(placed)
	return count
}

const errBroken = refusal("ERR not executed: the connection is broken")

// place starts the next requests of the pipeline. divisible is [answer.divisible] for the first one. A
// panic fails only the requests that may have been executed.
func (c *client) place(divisible bool) (placed []route.Placed) {
	g := &c.gathered
	if c.broken {
		g.pipeline.Take()
		return []route.Placed{route.Ended{Err: errBroken}}
	}

	waiting := len(g.pipeline.Requests)
	defer func() {
		value := recover()
		if value == nil {
			return
		}
		if len(g.pipeline.Requests) == waiting {
			g.pipeline.Take() // or the same request would panic again and again
		}
		failed := route.Ended{Err: c.server.opts.Recovered(value)}
		placed = slices.Repeat([]route.Placed{failed}, waiting-len(g.pipeline.Requests))
	}()
	if divisible && g.pipeline.OneByOne() { // only its answer shows whether it must run in parts
		r, err := c.eachKey(g.pipeline.Take().Commands[0])
		return []route.Placed{route.Ended{Replies: []reply{r}, Err: err}}
	}
	g.placed = c.server.opts.Store.Place(&c.caller, &g.pipeline, g.placed[:0])
	return g.placed
}
