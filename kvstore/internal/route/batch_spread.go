package route

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// IsLarge reports whether a command has so many keys that it may need [Runner.Spread].
func IsLarge(args message.Args) bool {
	if len(args) > limits.Small.Batch.Commands {
		return true
	}
	return message.RequestBytes(message.Request{Commands: []message.Args{args}}) > partBytes
}

// Spread executes a command that does the same for each of its keys, such as MGET or DEL, in parts: see
// [command.Keys.Apart]. It joins the replies. It calls hold with the size of the reply to each part, so
// that the caller can limit its memory, and stops if that returns an error.
func (r *Runner) Spread(caller *Caller, args message.Args, hold func(bytes int) error) (message.Reply, error) {
	name := args[0]
	keys := args[1:]
	spec := command.Lookup(name)
	if err := spec.Allow(caller.Permissions, args); err != nil {
		return message.Reply{}, err
	}
	if len(args) > replica.ManyKeys {
		caller.Task.Leave()
		defer caller.Task.Return()
	}
	parts, err := r.divide(keys)
	if err != nil {
		return message.Reply{}, err
	}

	// The reply is a sum, or a list with one item for each key.
	var all message.Reply
	collect := func(p *part, replies []message.Reply) error {
		some := replies[0]
		all.Kind = some.Kind
		all.Int += some.Int
		if all.Kind == message.Array && all.Items == nil {
			all.Items = make([]message.Reply, len(keys))
		}
		for i, item := range some.Items {
			all.Items[p.indexes[i]] = item
		}
		return hold(message.Size(some))
	}
	request := func(p *part) message.Request { return p.command(name) }
	elsewhere := caller.Elsewhere
	defer func() { caller.Elsewhere = elsewhere }()
	caller.Elsewhere = Forward // a redirection could name only one of the primaries
	err = r.doParts(caller, parts, request, collect)
	if err != nil && spec.Writes() && len(parts) > 1 {
		err = api.Errorf(api.CodeOutcomeUnknown, "the command may have been executed for some of the keys: %v", err)
	}
	return all, err
}
