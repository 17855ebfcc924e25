package resp

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file tells cluster clients which arguments of a command are keys.

func setOf(items ...any) reply { return reply{Kind: message.Set, Items: replyOf(items...).Items} }

// keySpecs returns the places of the keys in the form of Redis 7.
func (r *row) keySpecs() reply {
	k := r.Keys
	if k.First == 0 {
		return setOf()
	}
	access := "RO"
	if r.Writes() {
		access = "RW"
	}
	if k.Last > 0 {
		k.Last -= k.First // Redis counts it from the first key
	}
	return setOf(mapOf(
		"flags", setOf(message.Word(access)),
		"begin_search", mapOf("type", "index", "spec", mapOf("index", k.First)),
		"find_keys", mapOf("type", "range", "spec", mapOf("lastkey", k.Last, "keystep", k.Step, "limit", 0)),
	))
}

// keysOf implements COMMAND GETKEYS. The cluster client of redis-py needs it to route EVAL_RO.
func (c *client) keysOf(a args) (reply, error) {
	cmd := command.Find(c.server.commands, a[0])
	switch {
	case cmd == nil:
		return reply{}, refusal("ERR Invalid command specified")
	case cmd.Keys == command.Keys{}:
		return reply{}, refusal("ERR The command has no key arguments")
	case !cmd.Takes(len(a)):
		return reply{}, refusal("ERR Invalid number of arguments specified for command")
	case len(a) > message.MaxItems:
		return reply{}, errTooLarge
	}
	return message.List(valuesOf(slices.Collect(cmd.KeysOf(a)))...), nil
}
