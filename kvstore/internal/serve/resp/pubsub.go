package resp

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/subscription"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The client's node publishes all its messages, also those of transactions and scripts. It does so when
// the request and all earlier ones of the connection have ended. So a message goes out once, in order,
// and after the writes before it.

// channelCommands returns the commands of publish/subscribe. Cluster clients route shard channels like
// keys, but any node serves them.
func channelCommands() []row {
	const changes = onChannels | subscribes | whileSubscribed
	sharded := func(r row, last int) row {
		r.Keys = command.Keys{First: 1, Last: last, Step: 1}
		return r
	}
	return []row{
		own("publish", 3, "", (*client).publish, onChannels|publishes|overtakes),
		own("subscribe", -2, "", subscribeTo(pubsub.Channel), changes),
		own("unsubscribe", -1, "", unsubscribeFrom(pubsub.Channel), changes),
		own("psubscribe", -2, "", subscribeTo(pubsub.Pattern), changes),
		own("punsubscribe", -1, "", unsubscribeFrom(pubsub.Pattern), changes),
		sharded(own("spublish", 3, "", (*client).publish, onChannels|publishes|overtakes), 1),
		sharded(own("ssubscribe", -2, "", subscribeTo(pubsub.Shard), changes), -1),
		sharded(own("sunsubscribe", -1, "", unsubscribeFrom(pubsub.Shard), changes), -1),
		own("pubsub", -2, "", (*client).reportChannels, onChannels),
	}
}

// outgoing is a PUBLISH outside a transaction. receivers is its reply, unless it has an error.
type outgoing struct {
	message   *pubsub.Message
	receivers reply
	err       error
}

// publication is a message on its way. receivers, unless it is nil, gets the reply for it.
type publication struct {
	*pubsub.Publication
	receivers *reply
	// err gets the error of a PUBLISH outside a transaction. It is nil for the message of a request that
	// has committed: the client must not take that request for failed.
	err *error
}

// messageOf returns the message of a PUBLISH or SPUBLISH.
func messageOf(a args) *pubsub.Message {
	if command.Is(a[0], "SPUBLISH") {
		return pubsub.NewMessage(pubsub.Shard, a[1], a[2])
	}
	return pubsub.NewMessage(pubsub.Channel, a[1], a[2])
}

// publish implements PUBLISH and SPUBLISH outside a transaction.
func (c *client) publish(a args) (reply, error) {
	if err := c.checkMessage(a); err != nil {
		return reply{}, err
	}
	if err := c.server.opts.Broker.AwaitAvailable(&c.caller); err != nil {
		return reply{}, err
	}
	m := messageOf(a)
	c.publisher = true
	c.held += m.Size()
	c.queue(answer{publishes: true, outgoing: &outgoing{message: m}})
	return reply{}, errSubmitted
}

func (c *client) checkMessage(a args) error {
	return c.server.opts.Broker.CheckMessage(c.session, a[1], a[2])
}

// announceMessages returns an error if a transaction must not run, because its messages could not follow.
func (c *client) announceMessages(t *transaction) error {
	if t.messages == 0 {
		return nil
	}
	var channels [][]byte
	for _, a := range t.commands {
		if cmd := c.isOwn(a); cmd != nil && cmd.traits&publishes != 0 {
			if err := c.checkMessage(a); err != nil {
				return err
			}
			channels = append(channels, a[1])
		}
	}
	return c.server.opts.Broker.Announce(&c.caller, channels...)
}

// publishAfter is called when an answer that publishes has its turn, and the store has ended its request.
func (c *client) publishAfter(a *answer) {
	switch {
	case a.outgoing != nil && c.broken: // the writes before it may have been dropped
		a.err = errBroken
	case a.outgoing != nil:
		c.startPublishing(a.outgoing.message, &a.outgoing.receivers, &a.outgoing.err)
	case errors.Is(a.err, api.ErrOutcomeUnknown) && c.server.opts.Broker != nil:
		c.server.opts.Broker.ReportLoss(&c.caller)
	}
}

// endRequests tells the broker that no request of the connection can publish any more.
func (c *client) endRequests() {
	if broker := c.server.opts.Broker; broker != nil {
		broker.EndRequests(&c.caller)
	}
}

// publishFromScript starts to publish the messages in a reply of the store, and removes them from it.
func (c *client) publishFromScript(r *reply) {
	if r.Kind != message.Published {
		return
	}
	own, commands := command.SplitMessages(*r)
	*r = own
	for _, a := range commands {
		c.startPublishing(messageOf(a), nil, nil)
	}
}

// startPublishing passes a message to the broker. One request can have more messages than may wait for
// another node, so it first waits for the earlier ones if they are many.
func (c *client) startPublishing(m *pubsub.Message, receivers *reply, err *error) {
	c.publisher = true
	if c.publishing >= maxHeld {
		c.countReceivers()
	}
	if (len(c.publications)+1)%(8*visit) == 0 {
		c.caller.Task.Yield()
	}
	c.publishing += m.Size()
	started := c.server.opts.Broker.Publish(&c.caller, m)
	c.publications = append(c.publications, publication{started, receivers, err})
}

// countReceivers waits for the messages that are on their way, and fills in their replies.
func (c *client) countReceivers() {
	for _, p := range c.publications {
		count, err := p.Wait(&c.caller)
		if p.err != nil {
			*p.err = err
		}
		if p.receivers != nil {
			*p.receivers = message.Number(count)
		}
	}
	c.publications = nil
	c.publishing = 0
	c.activity.outdated = true
	c.caller.Answered = time.Time{}
}

func subscribeTo(kind pubsub.Kind) func(*client, args) (reply, error) {
	return func(c *client, a args) (reply, error) {
		err := c.subscriptionSet().Subscribe(&c.caller, c.session, kind, a[1:])
		if errors.Is(err, api.ErrUnavailable) {
			c.quit = true // libraries subscribe again after a lost connection, but not after an error
		}
		if err != nil {
			return reply{}, err
		}
		return c.confirmed()
	}
}

func unsubscribeFrom(kind pubsub.Kind) func(*client, args) (reply, error) {
	return func(c *client, a args) (reply, error) {
		c.subscriptionSet().Unsubscribe(kind, a[1:])
		return c.confirmed()
	}
}

func (c *client) subscriptionSet() *subscription.Set {
	if c.subscriptions == nil {
		conn := pubsub.Conn{Wake: c.conn.interrupt, Close: func() { c.conn.raw.Close() }}
		c.subscriptions = subscription.NewSet(c.server.opts.Broker, conn, c.encodePush)
	}
	return c.subscriptions
}

// confirmed ends a command that has changed the subscriptions. Its pushes take the place of an answer.
func (c *client) confirmed() (reply, error) {
	c.chooseIdleTimeout()
	c.noteEnd(c.takeStart(), nil, true)
	return reply{}, errSubmitted
}

// onlySubscribes reports whether the client could not tell an ordinary answer from a message.
func (c *client) onlySubscribes() bool { return c.subscriptions.Active() && !c.version3 }

func errSubscribed(name string) error {
	return api.Errorf(api.CodeBadRequest, "Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context", name)
}

// reportChannels implements PUBSUB.
func (c *client) reportChannels(a args) (reply, error) {
	broker := c.server.opts.Broker
	return subscription.Report(a, func(q pubsub.Query) (map[string]int, error) {
		if err := broker.AwaitAvailable(&c.caller); err != nil {
			return nil, err
		}
		c.caller.Task.Leave()
		defer c.caller.Task.Return()
		return broker.Census(c.caller.Context, c.session, q)
	})
}

const eventsParameter = "notify-keyspace-events"

// events returns the value of that parameter.
func (s *Server) events() string {
	if s.opts.Broker == nil {
		return ""
	}
	return s.opts.Broker.Events().String()
}

// setEvents implements CONFIG SET.
func (c *client) setEvents(pairs args) error {
	broker := c.server.opts.Broker
	if len(pairs) != 2 || !command.Is(pairs[0], eventsParameter) || broker == nil {
		return refusal(fmt.Sprintf(command.Unsupported+"Unknown option or number of arguments for CONFIG SET - '%s': this server can set only %s", excerpt(pairs[0], 128), eventsParameter))
	}
	events, err := pubsub.ParseEvents(string(excerpt(pairs[1], 128)))
	if err != nil {
		code := command.Unsupported
		if errors.Is(err, pubsub.ErrEventLetter) {
			code = "ERR "
		}
		return refusal(fmt.Sprintf("%sCONFIG SET failed (possibly related to argument '%s') - %v", code, eventsParameter, err))
	}
	if err := broker.AwaitAvailable(&c.caller); err != nil {
		return err
	}
	c.caller.Task.Leave()
	defer c.caller.Task.Return()
	ctx, cancel := context.WithTimeout(c.caller.Context, c.caller.Timeout)
	defer cancel()
	return broker.SetEvents(ctx, c.session, events)
}
