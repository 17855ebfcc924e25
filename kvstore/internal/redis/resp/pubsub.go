package resp

import (
	"context"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
)

// channelCommands returns the commands of publish/subscribe. Cluster clients route shard channels like
// keys, but any node serves them.
func channelCommands() []row {
	const changes = onChannels | subscribes | whileSubscribed
	sharded := func(r row, last int) row {
		r.Keys = command.Keys{First: 1, Last: last, Step: 1}
		return r
	}
	return []row{
		own("publish", 3, "", publishCommand, onChannels|publishes|overtakes),
		own("subscribe", -2, "", subscribeTo(pubsub.Channel), changes),
		own("unsubscribe", -1, "", unsubscribeFrom(pubsub.Channel), changes),
		own("psubscribe", -2, "", subscribeTo(pubsub.Pattern), changes),
		own("punsubscribe", -1, "", unsubscribeFrom(pubsub.Pattern), changes),
		sharded(own("spublish", 3, "", publishCommand, onChannels|publishes|overtakes), 1),
		sharded(own("ssubscribe", -2, "", subscribeTo(pubsub.Shard), changes), -1),
		sharded(own("sunsubscribe", -1, "", unsubscribeFrom(pubsub.Shard), changes), -1),
		own("pubsub", -2, "", pubsubCommand, onChannels),
	}
}

// pubsubCommand implements PUBSUB.
func pubsubCommand(c *client, a args) (reply, error) {
	broker := c.server.opts.Broker
	return pubsubReport(a, func(q pubsub.Query) (map[string]int, error) {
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
func setEvents(c *client, pairs args) error {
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
