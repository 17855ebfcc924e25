package resp

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Replicas counts the replicas that have the acknowledged writes. The ReplicaCounter of package keyspace
// implements it, and describes the method.
type Replicas interface {
	Await(ctx context.Context, wanted int64, timeout time.Duration) (int, error)
}

// parseWait parses WAIT numreplicas timeout.
func parseWait(a args) (wanted int64, timeout time.Duration, err error) {
	wanted, err = command.Integer(a[1])
	if err != nil {
		return 0, 0, err
	}
	timeout, err = datatype.TimeoutMillis(a[2], time.Now().UnixMilli())
	return wanted, timeout, err
}

// waitCommand implements WAIT outside a transaction. It begins when all earlier commands have their replies.
func waitCommand(c *client, a args) (reply, error) {
	wanted, timeout, err := parseWait(a)
	if err != nil {
		return reply{}, err
	}
	return blockerOf(c).run(func(ctx context.Context) (reply, error) {
		count, err := c.server.opts.Replicas.Await(ctx, wanted, timeout)
		return message.Number(count), err
	})
}

// waitInTransaction implements WAIT in a transaction. As in Redis, it does not wait there.
func waitInTransaction(c *client, a args) (reply, error) {
	if _, _, err := parseWait(a); err != nil {
		return reply{}, err
	}
	c.caller.Task.Leave()
	defer c.caller.Task.Return()
	count, err := c.server.opts.Replicas.Await(c.caller.Context, 0, 0)
	return message.Number(count), err
}
