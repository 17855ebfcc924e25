package resp

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A request that may have scripts goes to the router through [script.Store], which adds their
// sources and retries them with the keys that they have not declared. That applies to EVAL and its
// variants, to transactions and to pipelines.

// executeScript executes EVAL or one of its variants, outside a pipeline or transaction.
func executeScript(c *client, cmd *row, a args) error {
	c.single[0] = a
	replies, err := c.server.scripts.Do(&c.caller, message.Request{Commands: c.single[:]})
	r := response{reply: takeReply(replies, err), err: err, key: cmd.FirstKey(a)}
	r.attached.mayPublish = cmd.Op == command.OpScript
	publishFromScript(c, &r.reply)
	c.respond(r)
	return errResponded
}

func scriptCommand(c *client, a args) (reply, error) { return c.server.scripts.Command(&c.caller, a) }
