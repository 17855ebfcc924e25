package blocking

import (
	"context"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// timedOut is the reply of a command that has found nothing in its time.
var timedOut = message.Reply{Kind: message.NilArray}

// Client is the sender of a command.
type Client struct {
	route.Client
	// Conn is the client's connection. While the command waits, it does not count towards its port's
	// limit of connections, so waiters cannot lock out the clients that would push.
	Conn *connlimit.Conn
	// History is what the connection remembers of its last blocking command. [Service.Run] updates it.
	History *History
}

// waiter is one blocking command in progress, such as one call of "BLPOP jobs 5". It lives on the node
// that its client is connected to. The primaries of its keys know it as a [place].
type waiter struct {
	service *Service
	command *Command
	client  route.Client
	// connected ends when the client is gone.
	connected context.Context
	// partitions has the partition of each key of the command. For XREAD, versions has the version
	// that each key had before the last read.
	partitions []int
	versions   []string

	// place identifies the waiter at the primaries, and arrival says where it enters their lines next.
	place   placeID
	arrival arrival
	// empty has the keys that a primary has found empty during this command. untried is set while the
	// pop has not made its usual first attempt, which an idle worker skips (see idle.go).
	empty   emptyKeys
	untried bool
}

// Run executes a blocking command, and waits for an element or the command's timeout. The caller
// cancels the context when the client is gone. The command then no longer waits, but may still take an
// element that is already there.
//
// Errors are of package api, or a [LargeRead]. Run waits through failovers. It reports an unknown outcome only if the
// answer to a pop is lost, and the node stops, the client leaves, or the partition is unavailable for
// minutes.
func (s *Service) Run(ctx context.Context, client Client, c *Command) (message.Reply, error) {
	if !s.requests.Enter() {
		return message.Reply{}, ErrStopping
	}
	defer s.requests.Leave()
	w, err := s.newWaiter(ctx, client.Client, c)
	if err != nil {
		return message.Reply{}, err
	}
	limit := s.core.MaxWaiters
	endWait, hasRoom := s.core.Waiters.Begin(client.Conn, limit)
	if !hasRoom {
		return w.runWithoutWaiting(limit)
	}
	defer endWait()
	s.blocked.Add(1)
	defer s.blocked.Add(-1)
	keys := hashOf(c.keys)
	repeatsEmptyPop := client.History.emptyKeys == keys && c.kind != valuetype.Stream
	w.untried = repeatsEmptyPop
	client.History.emptyKeys = 0

	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(s.waitsAllowed, cancel)
	defer stop()
	if c.timeout > 0 {
		var cancelTimeout context.CancelFunc
		waiting, cancelTimeout = context.WithDeadline(waiting, deadlineOf(c.timeout, repeatsEmptyPop))
		defer cancelTimeout()
	}
	run := w.pop
	if c.kind == valuetype.Stream {
		run = w.read
	}
	reply, err := run(waiting)
	switch {
	case err != nil || !isNothing(reply):
		return reply, err
	case s.waitsAllowed.Err() != nil:
		return reply, ErrStopping
	default:
		client.History.emptyKeys = keys
		return timedOut, nil
	}
}

// runWithoutWaiting executes a command on a node that already has as many waiters as it allows. It
// returns an element that is there, and otherwise an error that names the limit. It does not simply
// refuse the command, because clients that wait for empty lists could then keep all others from
// popping, even from lists that have elements.
func (w *waiter) runWithoutWaiting(limit int) (reply message.Reply, err error) {
	w.untried = true
	reply, err = w.outlastLarge(func() (message.Reply, error) {
		if w.command.kind == valuetype.Stream {
			return w.readFirst(slices.Clone(w.command.args))
		}
		return w.takeFromFirst(w.command.keys, w.takeIgnoringLine)
	})
	if err == nil && isNothing(reply) {
		return message.Reply{}, errCrowded(limit)
	}
	return reply, err
}

func errCrowded(limit int) error {
	return api.Errorf(api.CodeTooLarge, "%d clients already wait on this node, which is the limit: "+
		"raise its limit of file descriptors (ulimit -n), or use more nodes or fewer workers", limit).
		With("limit", strconv.Itoa(limit))
}

func (s *Service) newWaiter(ctx context.Context, client route.Client, c *Command) (*waiter, error) {
	if c.tooLarge {
		return nil, errManyKeys
	}
	w := &waiter{service: s, command: c, client: client, connected: ctx}
	for _, key := range c.keys {
		partition, err := s.core.Router.Partition(key)
		if err != nil {
			return nil, err
		}
		w.partitions = append(w.partitions, partition)
	}
	w.place.Ticket = ticket{Clock: s.core.Replicas.Clock().Now(), Node: s.core.ID, Number: s.tickets.Add(1)}
	return w, w.checkRights()
}

// checkRights returns an error unless the client may still use all keys of the command. Its rights can
// change during a wait. Only this node can check them, because the primaries execute the pop with all
// rights.
func (w *waiter) checkRights() error {
	if w.client.Permissions == nil {
		return nil
	}
	if err := w.client.Permissions.CheckDatabase(w.client.Database); err != nil {
		return err
	}
	return command.Lookup(w.command.args[0]).Allow(w.client.Permissions, w.command.args)
}
