package resp

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// publisher has the messages of one connection that are in flight.
//
// The client's node publishes all its messages, also those of transactions and scripts. It does so when
// the request and all earlier ones of the connection have ended. So a message goes out once, in order,
// and after the writes before it.
type publisher struct {
	client   *client
	inFlight []publication
	// bytes is the size of these messages.
	bytes int
}

// publication is a message in flight. receivers, unless it is nil, gets the reply for it.
type publication struct {
	*pubsub.Publication
	receivers *reply
	// err gets the error of a PUBLISH outside a transaction. It is nil for the message of a request that
	// has committed: the client must not take that request for failed.
	err *error
}

// outgoing is a PUBLISH outside a transaction. receivers is its reply, unless it has an error.
type outgoing struct {
	message   *pubsub.Message
	receivers reply
	err       error
}

// publisherOf returns the publisher of a client, and creates it on first use.
func publisherOf(c *client) *publisher {
	if c.features.publisher == nil {
		c.features.publisher = &publisher{client: c}
	}
	return c.features.publisher
}

// messageOf returns the message of a PUBLISH or SPUBLISH.
func messageOf(a args) *pubsub.Message {
	if command.Is(a[0], "SPUBLISH") {
		return pubsub.NewMessage(pubsub.Shard, a[1], a[2])
	}
	return pubsub.NewMessage(pubsub.Channel, a[1], a[2])
}

// publishCommand implements PUBLISH and SPUBLISH outside a transaction.
func publishCommand(c *client, a args) (reply, error) {
	if err := checkMessage(c, a); err != nil {
		return reply{}, err
	}
	if err := c.server.opts.Broker.AwaitAvailable(&c.caller); err != nil {
		return reply{}, err
	}
	publisherOf(c).enqueue(messageOf(a))
	return reply{}, errResponded
}

func checkMessage(c *client, a args) error {
	return c.server.opts.Broker.CheckMessage(c.session, a[1], a[2])
}

// publishFromScript starts to publish the messages in a reply of the store, and removes them from it.
func publishFromScript(c *client, r *reply) {
	if r.Kind != message.Published {
		return
	}
	own, commands := script.SplitMessages(*r)
	*r = own
	for _, a := range commands {
		publisherOf(c).start(messageOf(a), nil, nil)
	}
}

// publishAfter handles a command that may publish, once it and all earlier ones have their results.
// It starts the message of a PUBLISH. If the outcome of a transaction or script is unknown, it
// reports that messages may be lost.
func publishAfter(c *client, r *response) {
	r.attached.mayPublish = false
	out := r.attached.outgoing
	switch {
	case out != nil && c.out.broken: // the writes before it may have been dropped
		r.err = errBroken
	case out != nil:
		publisherOf(c).start(out.message, &out.receivers, &out.err)
	case errors.Is(r.err, api.ErrOutcomeUnknown) && c.server.opts.Broker != nil:
		c.server.opts.Broker.ReportLoss(&c.caller)
	}
}

// enqueue puts the message of a PUBLISH into the pipeline, behind the earlier commands.
func (p *publisher) enqueue(m *pubsub.Message) {
	p.client.memory.hold(m.Size())
	p.client.respond(response{attached: attachments{mayPublish: true, outgoing: &outgoing{message: m}}})
}

// start passes a message to the broker. One request can have more messages than may wait for
// another node, so it first waits for the earlier ones if they are many.
func (p *publisher) start(m *pubsub.Message, receivers *reply, err *error) {
	c := p.client
	if p.bytes >= maxHeld {
		p.countReceivers()
	}
	if (len(p.inFlight)+1)%(8*commandsPerYield) == 0 {
		c.caller.Task.Yield()
	}
	p.bytes += m.Size()
	started := c.server.opts.Broker.Publish(&c.caller, m)
	p.inFlight = append(p.inFlight, publication{started, receivers, err})
}

// countReceivers waits for the messages in flight, and fills in their replies.
func (p *publisher) countReceivers() {
	c := p.client
	for _, sent := range p.inFlight {
		count, err := sent.Wait(&c.caller)
		if sent.err != nil {
			*sent.err = err
		}
		if sent.receivers != nil {
			*sent.receivers = message.Number(count)
		}
	}
	p.inFlight = nil
	p.bytes = 0
	c.activity.expireClock()
	c.caller.RespondedAt = time.Time{}
}

// complete waits for the messages in flight before a response is sent. The response to a PUBLISH
// gets its result here.
func (p *publisher) complete(r *response) {
	if len(p.inFlight) > 0 {
		p.countReceivers()
	}
	if out := r.attached.outgoing; out != nil && r.err == nil {
		r.reply = out.receivers
		r.err = out.err
	}
}
