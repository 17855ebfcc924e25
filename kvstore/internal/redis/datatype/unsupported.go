package datatype

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// redisCommands has commands of Redis 8 and Valkey that a program may rely on, and that are not in the
// command table. A client or a script that cannot run one here gets an [command.Unsupported] error. Any
// other name that this server does not know gets the usual error of Redis for an unknown command.
// That includes SENTINEL, which Redis does not know either.
var redisCommands = command.SetOf(
	// Strings and keys
	"delex delifeq digest lcs msetex",
	"dump migrate object restore restore-asking sort sort_ro swapdb",
	// Hashes
	"hexpire hexpireat hexpiretime hgetdel hgetex himport hpersist hpexpire hpexpireat hpexpiretime hpttl hsetex httl",
	// Streams
	"xack xackdel xautoclaim xclaim xdelex xgroup xpending xreadgroup",
	// Other data types
	"geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore",
	"pfdebug pfselftest",
	"vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim",
	// Functions, and the control of the server
	"fcall fcall_ro function script|debug",
	"acl asking bgrewriteaof bgsave debug failover lastsave lolwut monitor psync replconf replicaof save shutdown slaveof sync waitaof",
	"client|help client|no-evict client|pause client|reply client|unblock client|unpause config|help config|resetstat config|rewrite",
	"command|getkeysandflags command|help command|list module|help module|load module|loadex module|unload",
	"latency|doctor latency|graph latency|help latency|reset memory|doctor memory|help memory|malloc-stats memory|purge memory|stats",
	"cluster|addslots cluster|addslotsrange cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots",
	"cluster|forget cluster|meet cluster|replicate cluster|reset cluster|setslot cluster|bumpepoch cluster|saveconfig cluster|set-config-epoch",
	"cluster|count-failure-reports cluster|countkeysinslot cluster|getkeysinslot cluster|help cluster|links cluster|myshardid cluster|replicas cluster|slaves",
	// Redis clients can send these to this server, but scripts cannot call them.
	"cluster command dbsize flushall flushdb info keys latency module randomkey readonly readwrite role scan select slowlog",
	"psubscribe pubsub punsubscribe reset ssubscribe subscribe sunsubscribe unsubscribe",
)

// RedisHas reports whether Redis would execute a command that is unknown here. A subcommand is written
// as in "client|pause". Any name with a dot counts, because it belongs to a module of Redis, as
// JSON.SET does.
func RedisHas(name []byte) bool {
	const longest = 64
	if len(name) > longest {
		return false
	}
	return bytes.ContainsRune(name, '.') || redisCommands[string(bytes.ToLower(name))]
}
