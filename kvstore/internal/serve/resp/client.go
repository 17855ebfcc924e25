package resp

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/blocking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/tracking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/pool"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/subscription"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// maxAnswers is the maximum number of commands of one client that are in progress.
	maxAnswers = 1024
	// keptAnswers is how many of them an idle client keeps room for.
	keptAnswers = 256
	// maxHeld limits the memory of their answers. The last one may exceed it.
	maxHeld = 8 << 20
	// writeAt is the size at which collected answers are sent. A larger buffer is not kept.
	writeAt = 64 << 10
	// visit is the number of commands of one client that are executed before other clients are served.
	visit = 128
)

// client is the state of one connection. Its task reads all commands that have arrived, starts them
// in order, and answers them together.
type client struct {
	server  *Server
	conn    *socket
	counted *connlimit.Conn
	id      int64
	name    string
	in      *input.Reader
	caller  route.Caller
	// single is the memory for a request of one command, and gathered that for a pipeline.
	single   [1]args
	gathered gathered

	// answers wait for earlier ones or for the store, and held is their memory. out is encoded.
	answers []answer
	held    int
	out     []byte
	// claim counts the replies to small requests towards [Options.Quota].
	claim memory.Claim
	// inputClaim is its part of [Options.InputQuota].
	inputClaim memory.Claim
	// share is the memory for a large command, transaction or reply. executesLarge is set during
	// [client.executeLarge].
	share         pool.Share
	executesLarge bool
	// quit ends the connection after the answers. broken is set when none can be sent.
	quit, broken bool
	// malformed is set after a input.ProtocolError.
	malformed bool
	// overflowed is set when a pipeline has not fit into the memory. skipped counts its commands that
	// were dropped and have no answer yet.
	overflowed bool
	skipped    int

	transaction *transaction
	watched     watchedKeys
	// conflicts counts the transactions in a row that a change of such a key has aborted.
	// reservation is the name under which the client has then reserved its keys, or empty.
	conflicts   int
	reservation string
	// version3 is set for clients that use version 3 of the protocol.
	version3 bool
	// introduced is set after HELLO or CLIENT SETINFO.
	introduced bool
	// clustered is set for a cluster client. Its layout is from the map with mapVersion.
	clustered  bool
	arrival    layout.Arrival
	layout     layout.Layout
	mapVersion uint64
	// session has the rights of the client, after AUTH.
	session Session
	// tracking is nil unless CLIENT TRACKING is on.
	tracking *tracked
	// redirected has the invalidations that tracking connections have redirected to this one.
	redirected tracking.Mailbox
	// subscriptions is nil until the first command about them.
	subscriptions *subscription.Set
	// lastWait is what the last blocking command has left for the next one.
	lastWait blocking.History
	// getsPushes is set after the first push.
	getsPushes bool
	// publications are the messages that are on their way, and publishing is their size. publisher is set
	// after the first one.
	publications []publication
	publishing   int
	publisher    bool

	// These are for SLOWLOG and CLIENT LIST.
	origin   origin
	library  library
	activity activity
}

// answer is a reply or an error. It is not known yet while it has commands, which have not started,
// or is placed.
type answer struct {
	reply    reply
	err      error
	commands []args
	placed   route.Placed
	// divisible is set for a command that runs in parts if it is too large as a whole, as MGET does.
	divisible bool
	// publishes is set for a request that may publish, until it has ended. outgoing is set for a PUBLISH.
	publishes bool
	outgoing  *outgoing
	// key is that of the request, and exec its transaction.
	key  []byte
	exec *transaction
	// writes is set if tracking needs the outcome.
	writes *tracking.Writes
	// start is for the slow log.
	start commandStart
}

// waitsForStore reports whether the request of the answer has started, and has not ended yet.
func (a *answer) waitsForStore() bool { return a.placed != nil && !a.placed.Done() }

// serve serves the connection until it ends.
func (c *client) serve() {
	defer c.dropWatches()
	for {
		c.takeCommands()
		c.settle()
		c.endRequests()
		c.noteIdle()
		c.push()
		c.flush()
		if c.overflowed {
			c.refuseRest()
		} else if c.malformed {
			c.skipRest()
		}
		if c.quit || c.broken {
			return
		}
		if c.single[0] = nil; cap(c.answers) > keptAnswers {
			c.answers = nil
		}
		c.in.Release()
		if !c.awaitRoomForInput() {
			return
		}
		if !c.mayStaySilent() { // else it must not make room for a new client
			c.counted.SetIdle(time.Now())
		}
		if err := c.in.Fill(); err != nil && !errors.Is(err, errInterrupted) {
			return
		}
		if open := c.counted.SetBusy(); !open {
			return
		}
		c.noteInput()
	}
}

// takeCommands executes or queues the commands that have arrived.
func (c *client) takeCommands() {
	c.push() // a message precedes the answer to a PING that was sent after it
	for n := 1; !c.quit && !c.broken && !c.overflowed; n++ {
		if !c.next() && !c.awaitRest() {
			return
		}
		c.push()
		if n%visit == 0 {
			c.caller.Task.Yield()
		}
	}
}

// next executes the next command. It returns false if none has arrived completely.
func (c *client) next() bool {
	c.in.Limit = c.inputLimit()
	a, err := c.in.Next()
	switch {
	case a != nil:
		if bytes := c.largeMemory(a); bytes > 0 {
			c.executeLarge(a, bytes)
		} else {
			c.executeWithMap(a)
		}
	case err == nil:
		return false
	case errors.As(err, new(input.ProtocolError)):
		c.quit = true
		c.malformed = true
		c.queue(answer{err: refusalOfInput(err)})
	default:
		c.noteArguments(c.in.Skipped())
		c.reject(c.errSkipped(err))
	}
	return true
}

// queue sends an answer after the earlier ones.
func (c *client) queue(a answer) {
	a.start = c.takeStart()
	if t := c.tracking; t != nil {
		a.writes, t.writes = t.writes, nil
	}
	if len(c.answers) == 0 && a.commands == nil && a.outgoing == nil {
		c.send(a)
		c.dropHeld()
		return
	}
	c.answers = append(c.answers, a)
	c.held += message.Size(a.reply)
	if a.exec != nil {
		c.held += a.exec.memory
	}
	if len(c.answers) >= maxAnswers || c.held >= maxHeld {
		c.settle()
	}
}

// send waits for an answer, and encodes it.
func (c *client) send(a answer) {
	waits := a.waitsForStore()
	c.resolve(&a)
	if len(c.publications) > 0 {
		c.countReceivers()
	}
	if a.outgoing != nil && a.err == nil {
		a.reply = a.outgoing.receivers
		a.err = a.outgoing.err
	}
	c.noteEnd(a.start, a.exec, waits)
	if a.err != nil {
		a.reply = c.failure(a.err, a.key)
	}
	if a.writes != nil {
		a.writes.End(a.reply)
	}
	if redisWouldExecute(a.reply) {
		c.logRefusal(a.reply)
		c.reportRefusal(a)
		a.reply = c.noticeable(a)
	}
	if a.reply.Items != nil || len(a.reply.Bytes) > longValue { // the client may not read them for a while
		c.held = max(c.held, message.Size(a.reply))
	}
	if c.share.Bytes() > 0 && c.transaction == nil {
		c.share.Set(c.memory())
	}
	c.encode(&a.reply)
}

// resolve waits for the store, and starts to publish the messages of an answer. The earlier answers are
// resolved. A second call does nothing.
func (c *client) resolve(a *answer) {
	if a.placed != nil {
		*a = c.wait(*a)
	}
	if a.publishes {
		a.publishes = false
		c.publishAfter(a)
	}
}

// wait returns the answer of the store. A panic fails only this answer.
func (c *client) wait(a answer) (known answer) {
	defer func() {
		if value := recover(); value != nil {
			known = answer{err: c.server.opts.Recovered(value), publishes: a.publishes, writes: a.writes, start: a.start}
		}
	}()
	replies, err := a.placed.Wait()
	return c.complete(a, replies, err)
}

// complete adds what the store has returned to an answer.
func (c *client) complete(a answer, replies []reply, err error) answer {
	switch a.placed, a.err = nil, err; {
	case a.exec != nil:
		a.reply, a.err = c.executed(a.exec, replies, err)
	case err == nil:
		a.reply = replies[0]
		c.publishFromScript(&a.reply)
	}
	clear(replies) // an idle client keeps no value in memory
	return a
}

// flush sends the encoded answers, and frees a large buffer.
func (c *client) flush() {
	c.writeOut()
	if cap(c.out) > writeAt {
		c.out = nil
	}
}

// writeOut sends the encoded answers, and keeps their buffer for the next ones.
func (c *client) writeOut() {
	if len(c.out) > 0 || !c.conn.outbox.Empty() {
		c.write(c.out)
	}
	c.out = c.out[:0]
}

// write returns when the connection has taken all of b, or is broken. See [client.sendUnsent] for an
// exception.
func (c *client) write(b []byte) {
	if c.broken {
		return
	}
	c.conn.account(time.Now())
	defer c.conn.endWait()
	c.share.BeginTransfer()
	received := c.conn.backlog.received
	_, err := c.conn.Write(b)
	if err == nil {
		err = c.sendUnsent()
	}
	c.share.EndTransfer(len(b) + int(c.conn.backlog.received-received))
	if err != nil {
		c.broken = true
		c.conn.raw.Close() // TLS would wait to send its last message
	}
}

// warn logs a problem with this client.
func (c *client) warn(text string, attributes ...any) {
	c.server.opts.Logger.With("client", c.id, "address", c.conn.RemoteAddr().String()).Warn(text, attributes...)
}
