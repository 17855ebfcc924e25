package blocking

import (
	"context"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// timedOut is the reply of a command that has found nothing in its time.
var timedOut = message.Reply{Kind: message.NilArray}

// Client is the sender of a command.
type Client struct {
	route.Client
	// Conn is its connection, which does not count towards the limit of its port during the wait.
	Conn *connlimit.Conn
	// History is that of the connection. [Service.Run] updates it.
	History *History
}

// waiter is a command in progress, on its client's node.
type waiter struct {
	service *Service
	command *Command
	client  route.Client
	// connected ends when the client is gone.
	connected context.Context
	// partitions has that of each key, and versions what a reader of streams has seen of it.
	partitions []int
	versions   []string

	place   placeID
	arrival arrival
	// empty is what a pop knows about its keys. untried is set while it has made no take, see idle.go.
	empty   emptyKeys
	untried bool
}

// Run executes a command, and waits as it asks. The context ends when the client is gone; the command
// then takes an element only if that is there at once. Errors are of package api. It waits through
// failovers, and reports an unknown outcome only if the node stops, or a partition stays away for minutes.
func (s *Service) Run(ctx context.Context, client Client, c *Command) (message.Reply, error) {
	if !s.requests.Enter() {
		return message.Reply{}, ErrStopping
	}
	defer s.requests.Leave()
	w, err := s.newWaiter(ctx, client.Client, c)
	if err != nil {
		return message.Reply{}, err
	}
	limit := s.core.MaxWaiters()
	endWait, hasRoom := s.core.Waiters.Begin(client.Conn, limit)
	if !hasRoom {
		return w.runWithoutWaiting(limit)
	}
	defer endWait()
	s.blocked.Add(1)
	defer s.blocked.Add(-1)
	keys := hashOf(c.keys)
	repeatsEmptyPop := client.History.emptyKeys == keys && c.kind != valuetype.Stream
	w.untried = repeatsEmptyPop && s.core.Cluster.Map().Protocol >= protocol.SharedCalls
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

// runWithoutWaiting executes the command on a node that has its limit of waiters. Idle workers of
// other queues must not keep it from an element that is there.
func (w *waiter) runWithoutWaiting(limit int) (reply message.Reply, err error) {
	w.untried = true
	if w.command.kind == valuetype.Stream {
		reply, err = w.readFirst(slices.Clone(w.command.args))
	} else {
		reply, err = w.takeFromFirst(w.command.keys, w.takeIgnoringLine)
	}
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
	w := &waiter{service: s, command: c, client: client, connected: ctx}
	for _, key := range c.keys {
		partition, err := s.core.Router.Partition(key)
		if err != nil {
			return nil, err
		}
		w.partitions = append(w.partitions, partition)
	}
	if s.core.Cluster.Map().Protocol < protocol.Collections {
		return nil, command.ErrBeforeCollections
	}
	w.place.Ticket = ticket{Clock: s.core.Replicas.Clock().Now(), Node: s.core.ID, Number: s.tickets.Add(1)}
	return w, w.checkRights()
}

// checkRights returns an error unless the client may still use all keys. The primaries act as the node.
func (w *waiter) checkRights() error {
	if w.client.Rights == nil {
		return nil
	}
	if err := w.client.Rights.CheckDatabase(w.client.Database); err != nil {
		return err
	}
	return command.Lookup(w.command.args[0]).Allow(w.client.Rights, w.command.args)
}
