package datatype

import (
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// These are the numbers of elements from which MEMORY USAGE estimates the size of a collection. In Redis,
// SAMPLES 0 means all elements. Here it means the maximum, so the command is cheap at any size.
const (
	defaultSamples = 16
	maxSamples     = 512
)

// memoryUsage implements MEMORY USAGE key [SAMPLES count]. It replies with the bytes that one replica of the key
// and its value takes in the store, before compression. That is exact for a string, and for a collection
// of up to 20 MiB with no more elements than samples.
func memoryUsage(tx *command.Tx, a args) (reply, error) {
	if !arg.Is(a[1], "USAGE") {
		subcommand := arg.BeforeNUL(a[1][:min(len(a[1]), 128)])
		if RedisHas(append([]byte("memory|"), subcommand...)) {
			return reply{}, arg.Unsupported("unknown subcommand '%s': this server has only MEMORY USAGE", subcommand)
		}
		return reply{}, arg.Refuse("unknown subcommand '%s': this server has only MEMORY USAGE", subcommand)
	}
	if len(a) < 3 {
		return reply{}, arg.ErrArity("memory|usage")
	}
	key := a[2]
	samples, err := parseSamples(a[3:])
	if err != nil {
		return reply{}, err
	}

	kind, found := tx.Type(key)
	if !found {
		return reply{}, nil
	}
	if !kind.IsCollection() {
		item := tx.Metadata(key)
		return message.Number(len(key) + len(item.Data) + item.Unread), nil
	}
	c, err := tx.Open(key, kind)
	if err != nil {
		return reply{}, err
	}
	head := tx.Get(key).Data
	pageKey := pagekey.Page(command.UserKey(key), collection.PageID{Generation: collection.Generation(head), Number: 1})
	return message.Number(int64(len(key)+len(head)) + c.EstimatePageBytes(samples, len(pageKey))), nil
}

// parseSamples parses [SAMPLES count]. As in Redis, the option may repeat, and the last one counts.
func parseSamples(options args) (int, error) {
	samples := int64(defaultSamples)
	for ; len(options) > 0; options = options[2:] {
		if len(options) < 2 || !arg.Is(options[0], "SAMPLES") {
			return 0, arg.ErrSyntax
		}
		var err error
		if samples, err = arg.Integer(options[1]); err != nil {
			return 0, err
		}
		if samples < 0 {
			return 0, arg.ErrSyntax
		}
	}
	if samples == 0 || samples > maxSamples {
		return maxSamples, nil
	}
	return int(samples), nil
}
