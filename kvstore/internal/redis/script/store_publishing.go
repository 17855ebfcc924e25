package script

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// channels returns the [message.Request.Channels] for a client, or why its scripts cannot publish now.
func (s *Store) channels(caller *route.Caller) ([]string, error) {
	permissions, _ := caller.Permissions.(pubsub.Permissions) // nil stands for all permissions
	return s.Broker.ChannelsOf(permissions)
}

// announcedChannels announces a request whose scripts may publish, and returns the channels that they
// may use. After an error there are none, which fails only a script that does publish.
func (s *Store) announcedChannels(caller *route.Caller) []string {
	if s.Broker == nil {
		return nil
	}
	channels, err := s.channels(caller)
	// The channels of a script are not known before it runs, so it announces all.
	if err != nil || s.Broker.Announce(caller, nil) != nil {
		return nil
	}
	return channels
}

// DoAndPublish is like [Store.Do], and also publishes the messages of the scripts. It is for a caller
// with one request, as in the HTTP API. A Redis connection publishes them itself, in the order of its commands.
func (s *Store) DoAndPublish(caller *route.Caller, r message.Request) ([]message.Reply, error) {
	defer s.Broker.EndRequests(caller)
	replies, err := s.Do(caller, r)
	if errors.Is(err, api.ErrOutcomeUnknown) {
		s.Broker.ReportLoss(caller)
	}
	var publications []*pubsub.Publication
	for i, reply := range replies {
		if reply.Kind != message.Published {
			continue
		}
		own, commands := SplitMessages(reply)
		replies[i] = own
		for _, a := range commands {
			target, _ := pubsub.TargetOf(a)
			publications = append(publications, s.Broker.Publish(caller, pubsub.NewMessage(target.Kind, a[1], a[2])))
		}
	}
	for _, p := range publications {
		_, _ = p.Wait(caller) // the request has committed, so the client must not take it for failed
	}
	return replies, err
}
