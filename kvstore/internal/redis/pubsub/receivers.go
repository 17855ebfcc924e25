package pubsub

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
)

// KindOf returns the kind of a channel on which a script publishes.
func KindOf(channel command.Channel) Kind {
	if channel.Sharded {
		return Shard
	}
	return Channel
}

// CountReceivers returns for each channel what a PUBLISH or SPUBLISH would reply now: the number of its
// subscribers on all living nodes, with those of the patterns that match it. It is for scripts, which
// need that reply before their messages are sent. It blocks until all these nodes have answered.
func (b *Broker) CountReceivers(ctx context.Context, channels []command.Channel) ([]int, error) {
	var names [kindCount][][]byte
	for _, channel := range channels {
		kind := KindOf(channel)
		names[kind] = append(names[kind], []byte(channel.Name))
	}
	var subscribers [kindCount]map[string]int
	for kind := range kindCount {
		needsPatterns := kind == Pattern && len(names[Channel]) > 0 // a query without names counts all
		if len(names[kind]) == 0 && !needsPatterns {
			continue
		}
		var err error
		subscribers[kind], err = b.Census(ctx, nil, Query{Kind: kind, Names: names[kind]})
		if err != nil {
			return nil, err
		}
	}

	counts := make([]int, len(channels))
	for i, channel := range channels {
		counts[i] = subscribers[KindOf(channel)][channel.Name]
		for pattern, count := range subscribers[Pattern] {
			if !channel.Sharded && keyspace.Match([]byte(pattern), []byte(channel.Name)) {
				counts[i] += count
			}
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
	return counts, nil
}
