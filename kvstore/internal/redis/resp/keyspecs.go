package resp

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file tells cluster clients which arguments of a command are keys.

func setOf(items ...any) reply { return reply{Kind: message.Set, Items: replyOf(items...).Items} }

// keySpecs returns the places of the keys in the form of Redis 7.
func (r *row) keySpecs() reply {
	access := "RO"
	if r.Writes() {
		access = "RW"
	}
	specs := setOf()
	add := func(begin, find reply) {
		specs.Items = append(specs.Items, mapOf("flags", setOf(message.Word(access)), "begin_search", begin, "find_keys", find))
	}
	k := r.Keys
	if k.Last > 0 {
		k.Last -= k.First // Redis counts it from the first key
	}
	if k.First > 0 {
		add(keySearch("index", "index", k.First), keySearch("range", "lastkey", k.Last, "keystep", k.Step, "limit", 0))
	}
	if k.CountAt > 0 {
		add(keySearch("index", "index", k.CountAt), keySearch("keynum", "keynumidx", 0, "firstkey", 1, "keystep", 1))
	}
	if k.Streams != nil {
		add(keySearch("keyword", "keyword", "STREAMS", "startfrom", 1), keySearch("range", "lastkey", -1, "keystep", 1, "limit", 2))
	}
	return specs
}

// keySearch returns a step of the search for keys: its type, and names and values in turn.
func keySearch(kind string, spec ...any) reply { return mapOf("type", kind, "spec", mapOf(spec...)) }

// keysOf implements COMMAND GETKEYS. The cluster client of redis-py needs it to route EVAL_RO.
func (s *Server) keysOf(a args) (reply, error) {
	cmd := command.Find(s.commands, a[0])
	switch {
	case cmd == nil && datatype.RedisHas(a[0]):
		return reply{}, errUnsupported("command", a[0])
	case cmd == nil:
		return reply{}, refusal("ERR Invalid command specified")
	case cmd.Keys == command.Keys{}:
		return reply{}, refusal("ERR The command has no key arguments")
	case !cmd.Takes(len(a)):
		return reply{}, refusal("ERR Invalid number of arguments specified for command")
	case len(a) > limits.Small.Items:
		return reply{}, errManyArgs(limits.Small.Items)
	}
	return message.List(valuesOf(slices.Collect(cmd.KeysOf(a)))...), nil
}
