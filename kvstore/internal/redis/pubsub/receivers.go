package pubsub

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Target is the channel of a PUBLISH or SPUBLISH. Its Kind is [Channel] or [Shard].
type Target struct {
	Kind Kind
	Name string
}

// TargetOf returns the channel of a command. ok is false unless it is a valid PUBLISH or SPUBLISH.
func TargetOf(a message.Args) (t Target, ok bool) {
	switch {
	case len(a) == 3 && command.Is(a[0], "PUBLISH"):
		return Target{Kind: Channel, Name: string(a[1])}, true
	case len(a) == 3 && command.Is(a[0], "SPUBLISH"):
		return Target{Kind: Shard, Name: string(a[1])}, true
	default:
		return Target{}, false
	}
}

// CountReceivers returns for each channel what a PUBLISH or SPUBLISH would reply now: the number of its
// subscribers on all living nodes, with those of the patterns that match it. It is for scripts, which
// need that reply before their messages are sent. It blocks until all these nodes have answered.
func (b *Broker) CountReceivers(ctx context.Context, channels []Target) ([]int, error) {
	var names [kindCount][][]byte
	for _, channel := range channels {
		names[channel.Kind] = append(names[channel.Kind], []byte(channel.Name))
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
		counts[i] = subscribers[channel.Kind][channel.Name]
		for pattern, count := range subscribers[Pattern] {
			if channel.Kind == Channel && datatype.MatchGlob([]byte(pattern), []byte(channel.Name)) {
				counts[i] += count
			}
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
	return counts, nil
}
