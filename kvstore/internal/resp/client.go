package resp

import (
	"errors"
	"io"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// maxBegun is the maximum number of commands of one client that are in
	// progress.
	maxBegun = 1024
	// maxBegunBytes limits the memory of these commands and their answers. The last
	// command may exceed it.
	maxBegunBytes = 8 << 20
	// writeAt is the size at which collected answers are sent. A larger buffer is
	// not kept.
	writeAt = 64 << 10
	// visit is the number of commands of one client that are executed before other
	// clients are served. visitBytes of answers count as one command.
	visit      = 128
	visitBytes = 512
)

// errWait is returned by non-blocking connections instead of blocking.
var errWait = errors.New("the operation would block")

// client is the state of one connection. It is used by one goroutine at a time:
// that of a loop, which serves many clients and never blocks, or its own, which may
// block. In the second case, mayBlock is set.
type client struct {
	server   *Server
	conn     io.ReadWriter
	counted  *connlimit.Conn
	id       int64
	name     string
	in       *reader
	pipeline Pipeline
	mayBlock bool
	// spent is the used part of the current visit.
	spent int
	// polled is the loop's state of the client.
	polled polled

	// out are the answers to send. The first sent bytes of them are sent.
	out  []byte
	sent int
	// complete is the length of out before the answer that is being written.
	complete int
	// inCommand is set while a command is parsed or started.
	inCommand bool
	// answers belong to the batches in the pipeline, in the same order. The first
	// answered of them are done.
	answers  []answer
	answered int
	// request is a buffer for the current command. asked is the batch that the
	// client will begin next.
	request request
	asked   asked
	// held is a command that must wait until earlier commands are answered.
	held        held
	transaction *transaction
	// watched are commands that fail if a key has changed since WATCH.
	watched []api.Command
	quit    bool
	// topology is set when the client has asked which node has which slots. It then goes to
	// the primaries itself. For others, this node forwards the commands.
	topology bool
	// version3 is set for clients that use version 3 of the protocol.
	version3 bool
	// translated is set if the client cannot use the hosts of the other nodes.
	translated bool
	// session has the rights of the client, after AUTH.
	session Session
	// loggedIn, if set, lifts the limits that apply before AUTH.
	loggedIn func()
}

// answer formats the answer to a request when its results are known. unmet is used
// if the condition of the command is not met.
type answer struct {
	met   func(dst []byte, results []api.Result) []byte
	unmet func(dst []byte) []byte
	slot  int
}

type asked struct {
	batch  api.Batch
	answer answer
	// split is set if the commands are in different slots and need not be atomic.
	split bool
}

// held is a command or an error that the reader has returned.
type held struct {
	args [][]byte
	err  error
}

// need is what a client waits for before it can continue.
type need int

const (
	nothing need = iota
	// input: more commands from the client.
	input
	// room: the connection must accept more answers.
	room
	// commit: the pipeline reports when the client can continue.
	commit
	// ownGoroutine: the client needs a goroutine that may block.
	ownGoroutine
	// again: the client can continue at once, after other clients are served.
	again
	// end: the connection must be closed.
	end
)

func newClient(s *Server, conn io.ReadWriter, id int64) *client {
	return &client{server: s, conn: conn, id: id, in: newReader(conn)}
}

// serve executes and answers commands until the client has to wait, and returns
// what it waits for. Commands that have arrived together are started together and
// answered together. A client that may block never returns commit, ownGoroutine or
// again.
func (c *client) serve() (n need) {
	c.spent = 0
	for n == nothing {
		n = c.proceed()
	}
	return n
}

// proceed does the work of serve. It returns nothing after a command has panicked.
func (c *client) proceed() (n need) {
	defer c.recoverCommand(&n)
	for n == nothing {
		c.complete, c.inCommand = len(c.out), false
		switch {
		case c.spent >= visit && !c.mayBlock:
			n = again
		case len(c.out) >= writeAt:
			n = c.flush()
		case len(c.asked.batch.Commands) > 0:
			c.inCommand = true
			n = c.carryOut()
		case c.quit:
			if n = c.flush(); n == nothing {
				n = end
			}
		default:
			n = c.next()
		}
	}
	return n
}

// next takes the next command that has arrived, and executes or starts it.
func (c *client) next() (n need) {
	h := c.held
	if h.args == nil && h.err == nil {
		h.args, h.err = c.in.next()
	}
	switch {
	case h.err != nil:
		n = c.fail(h.err)
	case h.args != nil:
		c.inCommand = true
		n = c.execute(h.args)
	default:
		return c.rest()
	}
	c.spent++
	if n == nothing {
		h = held{}
	}
	c.held = h
	return n
}

// rest answers all commands in progress after the last one that has arrived.
func (c *client) rest() need {
	if n := c.settle(); n != nothing {
		return n
	}
	if n := c.flush(); n != nothing {
		return n
	}
	c.in.release()
	if c.request.reset(""); cap(c.request.commands)*commandBytes > keptBuffer {
		c.request = request{}
	}
	return input
}

// fail answers input that is not a valid command, or a command that has panicked.
func (c *client) fail(err error) need {
	if n := c.settle(); n != nothing {
		return n
	}
	if fatal := protocolError(""); errors.As(err, &fatal) {
		c.out = appendError(c.out, "ERR "+fatal.Error())
		c.quit = true
	} else {
		c.refuse(err)
	}
	return nothing
}

// flush sends the collected answers.
func (c *client) flush() need {
	for c.sent < len(c.out) {
		n, err := c.conn.Write(c.out[c.sent:])
		c.sent += n
		c.spent += n / visitBytes
		switch {
		case errors.Is(err, errWait):
			return room
		case err != nil:
			return end
		}
	}
	if c.out, c.sent, c.complete = c.out[:0], 0, 0; cap(c.out) > writeAt {
		c.out = nil
	}
	return nothing
}

// execute executes a command, or prepares a batch for the store. If it returns a
// need, it has not changed anything, and must be called again with the same
// command.
func (c *client) execute(args [][]byte) need {
	cmd := c.server.lookup(args[0])
	err := c.check(cmd, args)
	switch {
	case err != nil:
	case c.transaction != nil && !cmd.ends:
		c.queue(cmd, args)
	case c.transaction != nil && c.transaction.conditional && !c.mayBlock:
		return ownGoroutine
	case cmd.control != nil:
		if n := c.settle(); n != nothing {
			return n
		}
		cmd.control(c, args)
	case cmd.get && c.pipeline.Len() == 0 && c.get(args[1]):
	case cmd.list != nil || cmd.change != nil:
		var n need
		if n, err = c.wait(cmd, args); n != nothing {
			return n
		}
	default:
		err = c.ask(cmd, args)
	}
	if err == nil {
		return nothing
	}
	if n := c.settle(); n != nothing {
		return n
	}
	c.refuse(err)
	return nothing
}

// wait executes a command that may wait for other nodes.
func (c *client) wait(cmd *command, args [][]byte) (n need, err error) {
	var ch *change
	if cmd.change != nil {
		if ch, err = cmd.change(args, c.server.opts.Now); ch == nil && err == nil {
			return nothing, c.ask(cmd, args)
		}
	}
	if err != nil {
		return nothing, err
	}
	if !c.mayBlock {
		return ownGoroutine, nil
	}
	if n := c.settle(); n != nothing {
		return n, nil
	}
	start := len(c.out)
	if ch != nil {
		_, err = c.carryOutChange(ch)
	} else {
		err = cmd.list(c, args)
	}
	if c.version3 {
		c.out = replaceNulls(c.out, start)
	}
	return nothing, err
}

// get answers a GET if this node can do so without a batch. Otherwise it returns
// false.
func (c *client) get(key []byte) bool {
	value, found, ok := c.pipeline.Get(key, c.mayBlock)
	switch {
	case !ok:
		return false
	case found:
		c.out = appendBulk(c.out, value)
	default:
		c.null()
	}
	return true
}

// ask translates a command to a batch for the store.
func (c *client) ask(cmd *command, args [][]byte) error {
	q := &c.request
	q.reset(cmd.name)
	q.clock = c.server.opts.Now
	if err := cmd.ask(q, args); err != nil {
		return err
	}
	err := q.sameSlot()
	if err != nil && !cmd.splits {
		return err
	}
	c.submit(api.Batch{Commands: q.commands}, answer{met: q.answer, unmet: q.unmet})
	c.asked.split = err != nil
	return nil
}

// submit makes b the batch that the client begins next.
func (c *client) submit(b api.Batch, a answer) {
	a.slot = clusterkit.Slot(string(b.Commands[0].Key))
	c.asked = asked{batch: b, answer: a}
}

// carryOut begins the batch in asked. If the batch cannot begin on this node at
// once, a client that may block executes it and waits.
func (c *client) carryOut() need {
	if len(c.answers) == maxBegun || c.pipeline.Bytes() >= maxBegunBytes {
		if n := c.settle(); n != nothing {
			return n
		}
	}
	switch {
	case !c.asked.split && c.pipeline.Begin(c.asked.batch, c.mayBlock):
		c.answers = append(c.answers, c.asked.answer)
	case !c.mayBlock:
		return ownGoroutine
	default:
		if n := c.settle(); n != nothing {
			return n
		}
		var results []api.Result
		var err error
		if c.asked.split {
			results, err = c.pipeline.ExecuteEach(c.server.ctx, c.asked.batch)
		} else {
			results, err = c.pipeline.Execute(c.server.ctx, c.asked.batch, !c.topology)
		}
		c.answer(c.asked.answer, results, err)
	}
	c.asked = asked{}
	return nothing
}

// settle answers all commands in progress.
func (c *client) settle() need {
	for ; c.answered < len(c.answers); c.answered++ {
		if len(c.out) >= writeAt {
			if n := c.flush(); n != nothing {
				return n
			}
			if c.spent >= visit && !c.mayBlock {
				return again
			}
		}
		if !c.mayBlock {
			switch ready, slow := c.pipeline.Ready(); {
			case slow:
				return ownGoroutine
			case !ready:
				return commit
			}
		}
		c.answerOldest()
		c.complete = len(c.out)
	}
	clear(c.answers)
	c.answers, c.answered = c.answers[:0], 0
	return nothing
}

// answerOldest waits for the oldest command in progress, and answers it.
func (c *client) answerOldest() {
	defer c.recoverAnswer()
	results, err := c.pipeline.Wait()
	c.answer(c.answers[c.answered], results, err)
}

func (c *client) answer(a answer, results []api.Result, err error) {
	start := len(c.out)
	switch {
	case err == nil:
		c.out = a.met(c.out, results)
	case a.unmet != nil && errors.Is(err, api.ErrConditionFailed):
		c.out = a.unmet(c.out)
	default:
		c.out = appendError(c.out, c.wording(err, a.slot))
	}
	if c.version3 {
		c.out = replaceNulls(c.out, start)
	}
}

// refuse answers a command that was rejected before it started. No other command
// may be in progress.
func (c *client) refuse(err error) {
	if c.transaction != nil {
		c.transaction.broken = true
	}
	c.out = appendError(c.out, c.wording(err, 0))
}
