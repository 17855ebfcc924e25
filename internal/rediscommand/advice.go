package rediscommand

import (
	"slices"
	"strings"
)

// redisPort is the way to run any of the commands below.
const redisPort = "a Redis client on the Redis port (RESP_ADDR)"

// portOnly has the commands that only the Redis port runs, with the reason and what to use instead.
// TestEachCommandRunsOverHTTPOrHasAdvice in kvstore/internal/redis/resp keeps it complete.
var portOnly = []struct{ names, reason, instead string }{
	{"scan randomkey", "is not atomic across partitions", "use kvctl scan, or GET /v1/scan"},
	{"dbsize", "is not atomic across partitions", "use kvctl count, or GET /v1/count"},
	{"flushall flushdb", "deletes all keys", "use " + redisPort + " of a node with ALLOW_FLUSH=true, or delete some keys with kvctl del --prefix"},
	{"multi exec discard", "needs a persistent connection", "send the commands in one request to /v1/commands, which is atomic, or use EVAL or kvctl batch"},
	{"watch unwatch", "needs a persistent connection", "use EVAL, or kvctl set --if-version, to write only if a key is unchanged"},
	{"select", "needs a persistent connection", "choose the database for each request, with --db in kvctl or db= in HTTP"},
	{"auth hello", "needs a persistent connection", "send the token with each request, as kvctl does after kvctl login"},
	{"client quit reset readonly readwrite", "is about the connections of Redis clients", "use " + redisPort},
	{
		"subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe", "needs a persistent connection",
		"use " + redisPort + ", or kvctl watch to follow the changes of keys",
	},
	{"pubsub", "is about the subscriptions of Redis clients", "use " + redisPort},
	{"wait", "needs a persistent connection", "leave it out, because each acknowledged write is on all in-sync replicas"},
	{"script", "manages the scripts of Redis clients", "send the source of the script with EVAL"},
	{"info cluster role module latency", "describes the server", "use kvctl status, or GET /health/detailed"},
	{"slowlog", "describes the server", "use " + redisPort + ", or kvctl busy to find the keys with the most requests"},
	{"command", "describes the server", "use " + redisPort + ", or read docs/reference/redis.md"},
	{"config", "is about the settings of Redis", "use " + redisPort + ", or kvnode config to show the settings of a node"},
}

// Advice returns a sentence that says why only the Redis port runs a command, and what to use instead.
// It returns "" for all other names.
func Advice(name string) string {
	for _, group := range portOnly {
		if slices.Contains(strings.Fields(group.names), strings.ToLower(name)) {
			return strings.ToUpper(name) + " " + group.reason + ", so only the Redis port runs it: " + group.instead
		}
	}
	return ""
}

// Lacking returns the sentence for a command of Redis that the store does not have.
func Lacking(name string) string {
	return "Redis has " + strings.ToUpper(name) + ", but this store does not: docs/reference/redis.md lists its commands"
}
