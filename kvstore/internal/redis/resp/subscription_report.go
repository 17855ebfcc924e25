package resp

import (
	"maps"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// pubsubSubcommands has the arity of each subcommand of PUBSUB.
var pubsubSubcommands = map[string]*int{
	"channels": new(-2), "numsub": new(-2), "numpat": new(2), "shardchannels": new(-2), "shardnumsub": new(-2), "help": new(2),
}

var pubsubHelp = []string{
	"PUBSUB <subcommand> [<arg> ...]. The answers cover all nodes. Subcommands are:",
	"CHANNELS [<pattern>]",
	"    List the channels that have subscribers, or those of them that match a pattern.",
	"NUMPAT",
	"    Count the different patterns that have subscribers.",
	"NUMSUB [<channel> ...]",
	"    Count the subscribers of each channel, without those of patterns.",
	"SHARDCHANNELS [<pattern>]",
	"    Like CHANNELS, for shard channels.",
	"SHARDNUMSUB [<channel> ...]",
	"    Like NUMSUB, for shard channels.",
	"HELP",
	"    Show this text.",
}

// Census is [pubsub.Broker.Census] for one client.
type Census func(pubsub.Query) (map[string]int, error)

// pubsubReport implements PUBSUB. The subcommand is one of [pubsubSubcommands], with a valid number of arguments.
func pubsubReport(a message.Args, census Census) (message.Reply, error) {
	switch strings.ToLower(string(a[1])) {
	case "channels":
		return listChannels(pubsub.Channel, a, census)
	case "shardchannels":
		return listChannels(pubsub.Shard, a, census)
	case "numsub":
		return countSubscribers(pubsub.Channel, a[2:], census)
	case "shardnumsub":
		return countSubscribers(pubsub.Shard, a[2:], census)
	case "numpat":
		patterns, err := census(pubsub.Query{Kind: pubsub.Pattern})
		return message.Number(len(patterns)), err
	default:
		lines := message.List()
		for _, line := range pubsubHelp {
			lines.Items = append(lines.Items, message.Word(line))
		}
		return lines, nil
	}
}

func listChannels(kind pubsub.Kind, a message.Args, census Census) (message.Reply, error) {
	q := pubsub.Query{Kind: kind}
	switch {
	case len(a) > 3:
		return message.Reply{}, api.Errorf(api.CodeBadRequest, "unknown subcommand or wrong number of arguments for '%s'. Try PUBSUB HELP.", a[1])
	case len(a) == 3:
		q.Filtered = true
		q.Pattern = a[2]
	}
	channels, err := census(q)
	list := message.List()
	for _, name := range slices.Sorted(maps.Keys(channels)) {
		list.Items = append(list.Items, message.Value(name))
	}
	return list, err
}

func countSubscribers(kind pubsub.Kind, names message.Args, census Census) (message.Reply, error) {
	list := message.List()
	if len(names) == 0 {
		return list, nil
	}
	if len(names) > limits.Small.Items {
		return list, api.Errorf(api.CodeTooLarge, "there are %d channels, at most %d are allowed", len(names), limits.Small.Items)
	}
	subscribers, err := census(pubsub.Query{Kind: kind, Names: names})
	for _, name := range names {
		list.Items = append(list.Items, message.Value(string(name)), message.Number(subscribers[string(name)]))
	}
	return list, err
}
