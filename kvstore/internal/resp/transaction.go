package resp

import (
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// transaction holds the commands that a client has queued between MULTI and EXEC.
// They are executed as one batch.
type transaction struct {
	requests []request
	// commands and bytes are the total size of the requests, including the answers that
	// are already known.
	commands, bytes int
	// broken: a command was refused, so EXEC will fail.
	broken bool
	// conditional: an EXPIRE has options, so EXEC has to read its key first.
	conditional bool
}

func (c *client) multi([][]byte) {
	if c.transaction != nil {
		c.refuse(refusal("ERR MULTI calls can not be nested"))
		return
	}
	c.transaction = &transaction{}
	c.out = appendOK(c.out)
}

func (c *client) discard([][]byte) {
	if c.transaction == nil {
		c.out = appendError(c.out, "ERR DISCARD without MULTI")
		return
	}
	c.transaction, c.watched = nil, nil
	c.out = appendOK(c.out)
}

// watch implements WATCH. It remembers commands that fail if the keys change, and EXEC puts
// them before the transaction.
func (c *client) watch(args [][]byte) error {
	if c.transaction != nil {
		return refusal("ERR WATCH inside MULTI is not allowed")
	}
	if len(c.watched)+len(args)-1 > api.MaxBatchCommands {
		return refusal("ERR too many keys are watched")
	}
	keys := clone(args[1:])
	b := api.Batch{Commands: make([]api.Command, len(keys))}
	for i, key := range keys {
		b.Commands[i] = api.Command{Op: api.OpGet, Key: key}
	}
	now, err := c.pipeline.ExecuteEach(c.server.ctx, b)
	if err != nil {
		return refusal(c.wording(err, slotOf(keys[0])))
	}
	for i, key := range keys {
		c.watched = append(c.watched, unchanged(key, now[i]))
	}
	c.out = appendOK(c.out)
	return nil
}

func (c *client) unwatch([][]byte) {
	c.watched = nil
	c.out = appendOK(c.out)
}

func appendNilArray(dst []byte) []byte { return append(dst, "*-1\r\n"...) }

// queue adds a command to the transaction.
func (c *client) queue(cmd *command, args [][]byte) {
	if err := c.enqueue(cmd, args); err != nil {
		c.refuse(err)
		return
	}
	c.out = append(c.out, "+QUEUED\r\n"...)
}

func (c *client) enqueue(cmd *command, args [][]byte) error {
	t := c.transaction
	if cmd.queued != nil {
		reply := cmd.queued(args)
		if err := t.add(1, len(reply)); err != nil {
			return err
		}
		t.requests = append(t.requests, request{name: cmd.name, answer: func(dst []byte, _ []api.Result) []byte { return append(dst, reply...) }})
		return nil
	}
	if cmd.ask == nil {
		return refusal(fmt.Sprintf("ERR '%s' is not supported in a transaction", cmd.name))
	}
	q := request{name: cmd.name, clock: c.server.opts.Now}
	if err := cmd.ask(&q, args); err != nil {
		return err
	}
	if q.unmet != nil {
		return refusal("ERR conditions are not supported in a transaction: an unmet condition would undo the whole transaction")
	}
	first := q.commands[0].Key
	for i := range t.requests {
		if before := t.requests[i].commands; len(before) > 0 {
			first = before[0].Key
			break
		}
	}
	bytes := 0
	for i := range q.commands {
		if slotOf(q.commands[i].Key) != slotOf(first) {
			return errCrossSlot
		}
		bytes += len(q.commands[i].Key) + len(q.commands[i].Value)
	}
	if err := t.add(len(q.commands), bytes); err != nil {
		return err
	}
	if err := c.elsewhere(slotOf(first)); err != nil {
		return err
	}
	for i := range q.commands { // the queue keeps only what it has counted
		own := &q.commands[i]
		own.Key, own.Value = slices.Clone(own.Key), slices.Clone(own.Value)
	}
	t.requests = append(t.requests, q)
	t.conditional = t.conditional || q.conditional()
	return nil
}

// add counts commands for the limits of a transaction.
func (t *transaction) add(commands, bytes int) error {
	if t.commands+commands > api.MaxBatchCommands || t.bytes+bytes > api.MaxBatchBytes {
		return refusal("ERR the transaction is too large")
	}
	t.commands += commands
	t.bytes += bytes
	return nil
}

// clone copies the arguments, because the originals are only valid until the next
// read.
func clone(args [][]byte) [][]byte {
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	memory, own := make([]byte, 0, size), make([][]byte, len(args))
	for i, arg := range args {
		begin := len(memory)
		memory = append(memory, arg...)
		own[i] = memory[begin:len(memory):len(memory)]
	}
	return own
}

func (c *client) exec([][]byte) {
	t, watched := c.transaction, c.watched
	if t == nil {
		c.out = appendError(c.out, "ERR EXEC without MULTI")
		return
	}
	c.transaction, c.watched = nil, nil
	switch {
	case t.broken:
		c.out = appendError(c.out, "EXECABORT Transaction discarded because of previous errors.")
	case len(t.requests) == 0 && len(watched) == 0:
		c.out = appendArray(c.out, 0)
	default:
		b := t.batch()
		if err := c.mayExecute(b); err != nil { // the rights may have changed since MULTI
			c.refuse(err)
			return
		}
		b.Commands = append(watched, b.Commands...)
		if len(b.Commands) == 0 {
			c.out = t.answer(c.out, nil)
			return
		}
		first := b.Commands[len(b.Commands)-1].Key
		if slices.ContainsFunc(watched, func(w api.Command) bool { return slotOf(w.Key) != slotOf(first) }) {
			c.refuse(errCrossSlot)
			return
		}
		if t.conditional {
			c.execConditional(t, watched)
			return
		}
		c.submit(b, answer{unmet: appendNilArray, met: func(dst []byte, results []api.Result) []byte {
			return t.answer(dst, results[len(watched):])
		}})
	}
}

func (t *transaction) batch() (b api.Batch) {
	b.Commands = make([]api.Command, 0, t.commands)
	for i := range t.requests {
		b.Commands = append(b.Commands, t.requests[i].commands...)
	}
	return b
}

func (t *transaction) answer(dst []byte, results []api.Result) []byte {
	dst = appendArray(dst, len(t.requests))
	for i := range t.requests {
		n := len(t.requests[i].commands)
		dst = t.requests[i].answer(dst, results[:n])
		results = results[n:]
	}
	return dst
}
