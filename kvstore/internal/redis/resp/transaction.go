package resp

import (
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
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
	client   *client
	commands []args
	// key is the first key, and decides the slot.
	key []byte
	// args and bytes are the number and the total length of their arguments. memory is what they take.
	args, bytes, memory int
	// aborted is set after a command was rejected, so EXEC will fail. The transaction then keeps no commands.
	aborted bool
	// messages is the number of its commands that are PUBLISH or SPUBLISH. hasScripts is set if a script
	// may publish more.
	messages   int
	hasScripts bool
	// sent is the request that EXEC has made. watches is set if that checks watched keys.
	sent    execCommands
	watches bool
	// overQuota is set if the input quota had no room for the transaction.
	overQuota bool
}

func multiCommand(c *client, _ args) (reply, error) {
	if c.features.transaction != nil {
		return reply{}, refusal("ERR MULTI calls can not be nested")
	}
	c.features.transaction = &transaction{client: c}
	return message.OK, nil
}

func execCommand(c *client, _ args) (reply, error) {
	t := c.features.transaction
	if t == nil {
		return reply{}, refusal("ERR EXEC without MULTI")
	}
	c.features.transaction = nil
	return t.execute()
}

func discardCommand(c *client, _ args) (reply, error) {
	if c.features.transaction == nil {
		return reply{}, refusal("ERR DISCARD without MULTI")
	}
	discardTransaction(c)
	return message.OK, nil
}

// discardTransaction drops the transaction and the watched keys of a client, if it has any.
func discardTransaction(c *client) {
	c.features.transaction = nil
	c.features.watcher.drop()
}

// abort makes EXEC fail, and frees the commands.
func (t *transaction) abort() { *t = transaction{client: t.client, key: t.key, aborted: true} }

// queue adds a command to the transaction. If it must reject the command, it aborts the transaction.
func (t *transaction) queue(cmd *row, a args) (reply, error) {
	if err := t.add(cmd, a); err != nil {
		t.abort()
		t.client.activity.noteArguments(a)
		return reply{}, err
	}
	return queued, nil
}

// add checks a command, and keeps it unless the transaction is aborted.
func (t *transaction) add(cmd *row, a args) error {
	c := t.client
	size := sizeOf(a)
	switch {
	case cmd.lists(), cmd.traits&subscribes != 0:
		return refusal(fmt.Sprintf(command.Unsupported+"'%s' is not supported in a transaction", cmd.Name))
	case t.bytes+size > c.server.opts.Admission.Limits.Arguments:
		return c.server.errTransactionBytes(t.bytes + size)
	case len(t.commands)+t.args+len(a) >= limits.MaxItems:
		return errTransactionItems
	}
	if cmd.traits&publishes != 0 {
		if err := checkMessage(c, a); err != nil {
			return err
		}
		t.messages++
	}
	if cmd.Op == command.OpScript {
		t.hasScripts = true
	}
	if cmd.Name == "script" && command.Is(a[1], "LOAD") {
		// Later commands of the transaction may use the script. EXEC reports an error in it.
		_, _ = scriptCommand(c, a)
	}
	a = c.in.Keep(a)
	if cmd.run == nil && cmd.FirstKey(a) != nil {
		if t.key == nil {
			t.key = cmd.FirstKey(a)
		}
		mayStay := c.caller.ReadsFollowers && !cmd.Writes() // EXEC is redirected if this node has no replica
		if err := c.features.redirector.elsewhere(t.key); err != nil && !mayStay {
			return err
		}
	}
	if t.aborted {
		return nil
	}
	t.commands = append(t.commands, a)
	t.args += len(a)
	t.bytes += size
	t.memory += max(c.in.Owned(), size+len(a)*input.ArgBytes)
	return nil
}

func sizeOf(a args) (n int) {
	for _, arg := range a {
		n += len(arg)
	}
	return n
}

// execute implements EXEC. It sends the commands on keys to the store as one request.
func (t *transaction) execute() (reply, error) {
	c := t.client
	if t.aborted {
		c.features.watcher.drop()
		return reply{}, refusal("EXECABORT Transaction discarded because of previous errors.")
	}
	if err := t.announceMessages(); err != nil {
		c.features.watcher.drop()
		return reply{}, err
	}
	watched, reservation := c.features.watcher.take()
	t.sent = t.storeCommands(watched)
	t.watches = len(watched) > 0
	if t.watches && t.key == nil {
		t.key = watched[0]
	}

	commands := t.sent.commands
	reserved := t.watches && reservation != ""
	if reserved {
		commands = append(commands, ownerArgs(reservation))
	}
	changesConnection := len(t.sent.answered)+t.messages < len(t.commands)
	if changesConnection || reserved { // it must not run together with other requests
		c.features.drainPipeline()
		defer c.features.drainPipeline()
	}
	if len(commands) == 0 {
		if t.messages > 0 {
			c.features.drainPipeline() // the messages follow the earlier writes
		}
		return t.finish(nil, nil)
	}
	t.submit(commands)
	return reply{}, errResponded
}

// announceMessages returns an error if the transaction must not run, because its messages could not follow.
func (t *transaction) announceMessages() error {
	if t.messages == 0 {
		return nil
	}
	c := t.client
	var channels [][]byte
	for _, a := range t.commands {
		if cmd := c.server.ownRow(a); cmd != nil && cmd.traits&publishes != 0 {
			if err := checkMessage(c, a); err != nil {
				return err
			}
			channels = append(channels, a[1])
		}
	}
	return c.server.opts.Broker.Announce(&c.caller, channels...)
}

// submit passes the request of the transaction to the store, and responds. In a pipeline, the
// request starts later.
func (t *transaction) submit(commands []args) {
	c := t.client
	r := response{key: t.key}
	r.attached.exec = t
	r.attached.mayPublish = t.messages > 0 || t.hasScripts
	if c.features.inPipeline() {
		r.attached.request.commands = commands
	} else {
		request := message.Request{Commands: commands}
		admitRequests(c, request)
		replies, err := c.server.scripts.Do(&c.caller, request)
		r.reply, r.err = t.finish(replies, err)
	}
	c.respond(r)
}

// finish returns the reply to EXEC from the result of its request. After a commit, it runs the
// commands that the store does not execute, such as PUBLISH.
func (t *transaction) finish(replies []reply, err error) (reply, error) {
	c := t.client
	defer clear(replies) // as in takeReply
	if errors.Is(err, api.ErrConditionFailed) {
		watcherOf(c).noteConflict()
		return reply{Kind: message.NilArray}, nil
	}
	if err != nil {
		return reply{}, err
	}
	if t.watches {
		watcherOf(c).noteCommit()
	}
	all := make([]reply, len(t.commands))
	answered := t.sent.answered
	for i, a := range t.commands {
		if c.server.ownRow(a) == nil {
			all[i] = replies[answered[0]]
			answered = answered[1:]
		}
	}
	size := 0
	for i, a := range t.commands {
		switch cmd := c.server.ownRow(a); {
		case cmd == nil:
			publishFromScript(c, &all[i])
		case cmd.traits&publishes != 0:
			publisherOf(c).start(messageOf(a), &all[i], nil)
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

// inputLimit returns how large the next command may be. It always lets short commands pass, so that
// EXEC and DISCARD work in a full transaction. [transaction.add] rejects the others.
func (t *transaction) inputLimit() input.Limit {
	left := t.client.server.opts.Admission.Limits.Arguments - t.bytes
	return input.Limit{Bytes: max(left, input.KeptBuffer), Args: input.MaxArgs}
}

// isLarge reports whether the queued commands need memory from the pool.
func (t *transaction) isLarge() bool { return t.memory > input.LargeCommand || t.overQuota }

// largeBytes returns the memory of the open transaction and its watched keys, if that makes its EXEC
// a large command. Otherwise it returns 0.
func (t *transaction) largeBytes() int {
	if bytes := t.client.features.memory(); bytes > input.LargeCommand {
		return bytes
	}
	return 0
}
