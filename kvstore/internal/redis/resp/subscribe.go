package resp

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
)

// subscriptionsOf returns the subscriptions of a client, and creates the set on first use.
func subscriptionsOf(c *client) *subscriptions {
	if c.features.subscriptions == nil {
		conn := pubsub.Conn{Wake: c.conn.interrupt, Close: func() { c.conn.raw.Close() }}
		c.features.subscriptions = newSubscriptions(c.server.opts.Broker, conn, c.out.encodePush)
	}
	return c.features.subscriptions
}

func subscribeTo(kind pubsub.Kind) func(*client, args) (reply, error) {
	return func(c *client, a args) (reply, error) {
		err := subscriptionsOf(c).Subscribe(&c.caller, c.session, kind, a[1:])
		if errors.Is(err, api.ErrUnavailable) {
			c.quit = true // libraries subscribe again after a lost connection, but not after an error
		}
		if err != nil {
			return reply{}, err
		}
		return endSubscriptionChange(c)
	}
}

func unsubscribeFrom(kind pubsub.Kind) func(*client, args) (reply, error) {
	return func(c *client, a args) (reply, error) {
		subscriptionsOf(c).Unsubscribe(kind, a[1:])
		return endSubscriptionChange(c)
	}
}

// endSubscriptionChange ends a command that has changed the subscriptions. Its pushes take the place
// of a reply.
func endSubscriptionChange(c *client) (reply, error) {
	c.conn.chooseIdleTimeout()
	c.activity.expireClock()
	c.activity.noteEnd(&response{start: c.activity.takeStart()})
	return reply{}, errResponded
}

func errSubscribed(name string) error {
	return api.Errorf(api.CodeBadRequest, "Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context", name)
}
