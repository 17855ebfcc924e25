package resp

import (
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const splitTransaction = "split it, or use a pipeline without MULTI"

const errTransactionReplies = refusal(command.Limit + "the replies to the transaction are too large: " + splitTransaction)

var errTransactionItems = refusal(fmt.Sprintf(
	command.Limit+"the transaction is too large: it may have at most %d commands and arguments together: "+splitTransaction, limits.MaxItems))

var queued = message.Word("QUEUED")

// transaction holds the commands that a client has queued between MULTI and EXEC. Those on keys
// become one request.
type transaction struct {
	commands []args
	// key is the first key, and decides the slot.
	key []byte
	// args and bytes are the number and the total length of their arguments. memory is what they take.
	args, bytes, memory int
	// broken: a command was refused, so EXEC will fail. The transaction then keeps no commands.
	broken bool
	// messages is the number of its commands that are PUBLISH or SPUBLISH. hasScripts is set if a script
	// may publish more.
	messages   int
	hasScripts bool
	// sent and watches are set by EXEC.
	sent    execCommands
	watches bool
	// overQuota is set if the input quota had no room for the transaction.
	overQuota bool
}

// isLarge reports whether the transaction needs a share of the pool. It may be nil.
func (t *transaction) isLarge() bool {
	return t != nil && (t.memory > input.LargeCommand || t.overQuota)
}

// abort makes EXEC fail, and frees the commands.
func (t *transaction) abort() { *t = transaction{key: t.key, broken: true} }

func (c *client) multi(args) (reply, error) {
	if c.transaction != nil {
		return reply{}, refusal("ERR MULTI calls can not be nested")
	}
	c.transaction = &transaction{}
	return message.OK, nil
}

func (c *client) discard(a args) (reply, error) {
	if c.transaction == nil {
		return reply{}, refusal("ERR DISCARD without MULTI")
	}
	c.transaction = nil
	return c.unwatch(a)
}

// enqueue adds a command to the transaction.
func (c *client) enqueue(cmd *row, a args) error {
	t := c.transaction
	size := sizeOf(a)
	switch {
	case cmd.lists(), cmd.traits&subscribes != 0:
		return refusal(fmt.Sprintf(command.Unsupported+"'%s' is not supported in a transaction", cmd.Name))
	case t.bytes+size > c.server.opts.Limits.Arguments:
		return c.server.errTransactionBytes(t.bytes + size)
	case len(t.commands)+t.args+len(a) >= limits.MaxItems:
		return errTransactionItems
	}
	if cmd.traits&publishes != 0 {
		if err := c.checkMessage(a); err != nil {
			return err
		}
		t.messages++
	}
	if cmd.Op == command.OpScript {
		t.hasScripts = true
	}
	c.loadEarly(cmd, a)
	if a = c.keep(a); cmd.run == nil && cmd.FirstKey(a) != nil {
		if t.key == nil {
			t.key = cmd.FirstKey(a)
		}
		if c.needsOneSlot() && !inSlot(cmd, a, t.key) {
			return errCrossSlot
		}
		mayStay := c.caller.ReadsFollowers && !cmd.Writes() // EXEC is redirected if this node has no copy
		if err := c.elsewhere(t.key); err != nil && !mayStay {
			return err
		}
	}
	if t.broken {
		return nil
	}
	t.commands = append(t.commands, a)
	t.args += len(a)
	t.bytes += size
	t.memory += max(c.in.Owned(), size+len(a)*input.ArgBytes)
	return nil
}

// loadEarly loads the script of a SCRIPT LOAD in a transaction, so that later commands of the
// transaction can use it. EXEC reports the error.
func (c *client) loadEarly(cmd *row, a args) {
	if cmd.Name == "script" && command.Is(a[1], "LOAD") {
		_, _ = c.script(a)
	}
}

// keep returns the arguments of the current command in a form that stays valid after the next read.
func (c *client) keep(a args) args {
	if c.in.Owned() > 0 {
		return a
	}
	memory, own := make([]byte, 0, sizeOf(a)), make(args, len(a))
	for i, arg := range a {
		begin := len(memory)
		memory = append(memory, arg...)
		own[i] = memory[begin:len(memory):len(memory)]
	}
	return own
}

func (c *client) exec(args) (reply, error) {
	t, watched := c.transaction, c.watched.pairs
	if t == nil {
		return reply{}, refusal("ERR EXEC without MULTI")
	}
	c.transaction = nil
	if t.broken {
		c.dropWatches()
		return reply{}, refusal("EXECABORT Transaction discarded because of previous errors.")
	}
	if err := c.announceMessages(t); err != nil {
		c.dropWatches()
		return reply{}, err
	}
	t.sent = c.commandsOf(t.commands, watched)
	t.watches = len(watched) > 0
	commands := t.sent.commands
	changesConnection := len(t.sent.answered)+t.messages < len(t.commands)
	reserved := t.watches && c.reservation != ""
	if reserved {
		commands = append(commands, c.ownerCommand())
	}
	c.watched = watchedKeys{}
	c.reservation = ""
	if t.watches {
		if t.key == nil {
			t.key = watched[0]
		}
		for pair := range slices.Chunk(watched, 2) {
			if c.needsOneSlot() && slotOf(pair[0]) != slotOf(t.key) {
				return reply{}, errCrossSlot
			}
		}
	}
	if changesConnection || reserved { // it must not run together with other requests
		c.settle()
		defer c.settle()
	}
	if len(commands) == 0 {
		if t.messages > 0 {
			c.settle() // they follow the earlier writes
		}
		return c.executed(t, nil, nil)
	}
	return reply{}, c.submit(commands, answer{key: t.key, exec: t, publishes: t.messages > 0 || t.hasScripts})
}

// isOwn returns the row of a valid command that the store does not execute, or nil.
func (c *client) isOwn(a args) *row {
	if cmd := command.Find(c.server.commands, a[0]); cmd.run != nil {
		return cmd
	}
	return nil
}

// executed returns the reply to EXEC from the answer of the store. It runs the other commands now.
func (c *client) executed(t *transaction, replies []reply, err error) (reply, error) {
	if errors.Is(err, api.ErrConditionFailed) {
		c.conflicts++
		return reply{Kind: message.NilArray}, nil
	} else if err != nil {
		return reply{}, err
	}
	if t.watches {
		c.conflicts = 0
	}
	all, answered := make([]reply, len(t.commands)), t.sent.answered
	for i, a := range t.commands {
		if c.isOwn(a) == nil {
			all[i], answered = replies[answered[0]], answered[1:]
		}
	}
	size := 0
	for i, a := range t.commands {
		switch cmd := c.isOwn(a); {
		case cmd == nil:
			c.publishFromScript(&all[i])
		case cmd.traits&publishes != 0:
			c.startPublishing(messageOf(a), &all[i], nil)
		case size > maxHeld:
			all[i] = c.failure(errTransactionReplies, nil)
		default:
			if all[i], err = cmd.run(c, a); err != nil {
				all[i] = c.failure(err, nil)
			}
			size += message.Size(all[i])
		}
	}
	return message.List(all...), nil
}
