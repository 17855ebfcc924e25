package resp

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/batch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// errSubmitted is returned by a command that has queued its answer itself.
var errSubmitted = errors.New("the answer is queued")

// execute executes or starts a command, and queues its answer. A panic fails only the command.
func (c *client) execute(a args) {
	defer func() {
		if value := recover(); value != nil {
			c.reject(c.server.opts.Recovered(value))
		}
	}()
	cmd := command.Find(c.server.commands, a[0])
	if err := c.check(cmd, a); err != nil {
		if cmd != nil && cmd.Name == "exec" {
			c.transaction = nil
			c.dropWatches()
			err = refusal("EXECABORT Transaction discarded because of: " + err.Error())
		}
		c.reject(err)
		return
	}
	c.noteStart(cmd, a)
	if c.clustered {
		c.followMap()
	}
	r, err := c.dispatch(cmd, a)
	if err != errSubmitted { //nolint:errorlint // it is never wrapped
		c.queue(answer{reply: r, err: err})
	}
}

// dispatch decides where a valid command goes: into the transaction, to a method of the client, or to
// the store. Most commands on keys take the last case.
func (c *client) dispatch(cmd *row, a args) (reply, error) {
	switch {
	case c.transaction != nil && cmd.traits&immediate == 0:
		if err := c.enqueue(cmd, a); err != nil {
			c.transaction.abort()
			c.noteArguments(a)
			return reply{}, err
		}
		return queued, nil
	case cmd.Name == "wait":
		return c.awaitReplicas(a)
	case cmd.run != nil:
		if cmd.traits&overtakes == 0 {
			c.settle()
		}
		return cmd.run(c, a)
	case cmd.traits&blocks != 0 && c.server.opts.Blocking != nil:
		return c.block(cmd, a)
	case cmd.Keys.Apart && (batch.IsLarge(a) || !inSlot(cmd, a, a[1])):
		if c.inPipeline() && !batch.IsLarge(a) && !c.needsOneSlot() {
			if c.readHere(cmd, a, answer{}) {
				return reply{}, errSubmitted
			}
			return reply{}, c.submit(c.gathered.keep(a), answer{divisible: true})
		}
		c.settle()
		return c.eachKey(a)
	case !inSlot(cmd, a, cmd.FirstKey(a)) && c.needsOneSlot():
		return reply{}, errCrossSlot
	default:
		return reply{}, c.submitAlone(cmd, a)
	}
}

// eachKey executes a command whose keys are [command.Keys.Apart]: atomically if it can, and
// otherwise in parts.
func (c *client) eachKey(a args) (reply, error) {
	if c.mayFitOneRequest(a) {
		replies, err := c.server.opts.Store.Do(&c.caller, message.Request{Commands: []args{a}})
		if !errors.Is(err, api.ErrTooLarge) {
			done := c.complete(answer{}, replies, err)
			return done.reply, done.err
		}
		if command.Is(a[0], "MGET") {
			if err := c.checkValuesFit(a[1:]); err != nil {
				return reply{}, err
			}
		}
	}
	return c.spread(a)
}

// mayFitOneRequest reports whether such a command is worth an attempt as a whole. More keys than a small
// transaction takes would need a large request, which costs more than twice as much as the parts.
func (c *client) mayFitOneRequest(a args) bool {
	if c.hasLargeRequests() {
		return len(a)-1 <= limits.Small.Keys
	}
	return !batch.IsLarge(a) && !c.needsOneSlot()
}

// hasLargeRequests reports whether all nodes of the cluster know large requests.
func (c *client) hasLargeRequests() bool {
	m := c.server.opts.Map()
	return m != nil && m.Protocol >= protocol.LargeRequests
}

// spread executes such a command in parts, each of which has keys of one partition.
func (c *client) spread(a args) (reply, error) {
	return c.server.opts.Parts.Spread(&c.caller, a, c.hold)
}

// needsOneSlot reports whether the cluster is in an upgrade, and has no transactions yet.
func (c *client) needsOneSlot() bool {
	m := c.server.opts.Map()
	return m != nil && m.Protocol < protocol.Transactions
}

// reject answers a command that was refused before it started.
func (c *client) reject(err error) {
	if c.transaction != nil {
		c.transaction.abort()
	}
	c.queue(answer{err: err})
}

// submitAlone is [client.submit] for a command outside a transaction.
func (c *client) submitAlone(cmd *row, a args) error {
	if err := checkRead(cmd, a); err != nil {
		return err
	}
	pending := answer{key: cmd.FirstKey(a), publishes: cmd.Op == command.OpScript}
	if !c.inPipeline() {
		c.single[0] = a
		return c.submit(c.single[:], pending)
	}
	if c.readHere(cmd, a, pending) {
		return errSubmitted
	}
	return c.submit(c.gathered.keep(a), pending)
}

// readHere answers a read of a pipeline from this node's copies, if no earlier command waits. It reports
// whether it has. A pipeline of such reads needs no memory for its commands.
func (c *client) readHere(cmd *row, a args, pending answer) bool {
	if len(c.answers) > 0 || cmd.Writes() {
		return false
	}
	c.single[0] = a
	known, ok := c.server.opts.Store.ReadHere(&c.caller, message.Request{Commands: c.single[:]})
	if ok {
		c.queue(c.complete(pending, known.Replies, known.Err))
	}
	return ok
}

// inPipeline reports whether other commands have arrived with the current one, and it may run
// together with them.
func (c *client) inPipeline() bool { return !c.executesLarge && (c.in.More() || len(c.answers) > 0) }

// submit passes commands to the store, and queues their answer. In a pipeline, they start later.
func (c *client) submit(commands []args, a answer) error {
	if c.inPipeline() {
		a.commands = commands
	} else {
		replies, err := c.server.opts.Store.Do(&c.caller, message.Request{Commands: commands})
		a = c.complete(a, replies, err)
	}
	c.queue(a)
	return errSubmitted
}

// inSlot reports whether the keys of a command are in the slot of a key. The store only
// requires that they are in one partition, but whether they are depends on the
// number of partitions.
func inSlot(cmd *row, a args, of []byte) bool {
	for key := range cmd.KeysOf(a) {
		if string(key) != string(of) && slotOf(key) != slotOf(of) {
			return false
		}
	}
	return true
}

func slotOf(key []byte) int { return clusterkit.Slot(string(key)) }
