package datatype

import (
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// Importing this package adds its commands to the table of package command.
func init() { command.Register(rows) }

// rows describe the commands of this package. [command.Spec] explains the columns.
var rows = []command.Spec{
	// Parts and bits of strings, and the size of a key
	row("strlen", 2, api.OpGet, oneKey, command.NoProof, strlen),
	row("append", 3, api.OpAppend, oneKey, appendProof, appendValue),
	row("getrange", 4, api.OpGet, oneKey, command.NoProof, getRange),
	row("substr", 4, api.OpGet, oneKey, command.NoProof, getRange),
	row("setrange", 4, api.OpSet, oneKey, command.NoProof, setRange),
	row("getbit", 3, api.OpGet, oneKey, command.NoProof, getBit),
	row("setbit", 4, api.OpSet, oneKey, command.NoProof, setBit),
	row("bitcount", -2, api.OpGet, oneKey, command.NoProof, bitCount),
	row("bitpos", -3, api.OpGet, oneKey, command.NoProof, bitPos),
	row("bitop", -4, api.OpSet, afterOperator, command.NoProof, bitOp),
	row("memory", -2, api.OpGet, afterSubcommand, command.NoProof, memoryUsage),

	// Hashes
	row("hset", -4, api.OpSet, oneKey, command.ProvedByAny, HSet),
	row("hmset", -4, api.OpSet, oneKey, command.ProvedByAny, HMSet),
	row("hsetnx", 4, api.OpSet, oneKey, command.ProvedByOne, HSetNX),
	row("hincrby", 4, api.OpIncrement, oneKey, command.ProvedByAny, HIncrBy),
	row("hincrbyfloat", 4, api.OpIncrement, oneKey, command.ProvedByAny, HIncrByFloat),
	row("hdel", -3, api.OpDelete, oneKey, command.ProvedByPositive, HDel),
	row("hget", 3, api.OpGet, oneKey, command.NoProof, HGet),
	row("hmget", -3, api.OpGet, oneKey, command.NoProof, HMGet),
	row("hexists", 3, api.OpGet, oneKey, command.NoProof, HExists),
	row("hstrlen", 3, api.OpGet, oneKey, command.NoProof, HStrLen),
	row("hlen", 2, api.OpGet, oneKey, command.NoProof, Length(valuetype.Hash)),
	row("hgetall", 2, api.OpGet, oneKey, command.NoProof, HGetAll),
	row("hkeys", 2, api.OpGet, oneKey, command.NoProof, HKeys),
	row("hvals", 2, api.OpGet, oneKey, command.NoProof, HVals),
	row("hrandfield", -2, api.OpGet, oneKey, command.NoProof, HRandField),
	row("hscan", -3, api.OpGet, oneKey, command.NoProof, HScan),

	// Lists
	row("lpush", -3, api.OpSet, oneKey, command.ProvedByAny, Push(Front)),
	row("rpush", -3, api.OpSet, oneKey, command.ProvedByAny, Push(Back)),
	row("lpushx", -3, api.OpSet, oneKey, command.ProvedByPositive, PushX(Front)),
	row("rpushx", -3, api.OpSet, oneKey, command.ProvedByPositive, PushX(Back)),
	row("linsert", 5, api.OpSet, oneKey, command.ProvedByPositive, LInsert),
	row("lset", 4, api.OpSet, oneKey, command.ProvedByAny, LSet),
	row("lmove", 5, api.OpSet, twoKeys, command.ProvedByValue, LMove),
	row("rpoplpush", 3, api.OpSet, twoKeys, command.ProvedByValue, RPopLPush),
	row("lpop", -2, api.OpDelete, oneKey, command.ProvedByElements, Pop(Front)),
	row("rpop", -2, api.OpDelete, oneKey, command.ProvedByElements, Pop(Back)),
	row("lmpop", -4, api.OpDelete, countFirst, command.NoProof, LMPop),
	row("lrem", 4, api.OpDelete, oneKey, command.ProvedByPositive, LRem),
	row("ltrim", 4, api.OpDelete, oneKey, command.NoProof, LTrim),
	row("llen", 2, api.OpGet, oneKey, command.NoProof, Length(valuetype.List)),
	row("lindex", 3, api.OpGet, oneKey, command.NoProof, LIndex),
	row("lrange", 4, api.OpGet, oneKey, command.NoProof, LRange),
	row("lpos", -3, api.OpGet, oneKey, command.NoProof, LPos),

	// Sets
	row("sadd", -3, api.OpSet, oneKey, command.ProvedByPositive, SAdd),
	row("smove", 4, api.OpSet, twoKeys, command.NoProof, SMove),
	row("srem", -3, api.OpDelete, oneKey, command.ProvedByPositive, SRem),
	row("spop", -2, api.OpDelete, oneKey, command.ProvedByElements, SPop),
	row("scard", 2, api.OpGet, oneKey, command.NoProof, Length(valuetype.Set)),
	row("sismember", 3, api.OpGet, oneKey, command.NoProof, SIsMember),
	row("smismember", -3, api.OpGet, oneKey, command.NoProof, SMIsMember),
	row("smembers", 2, api.OpGet, oneKey, command.NoProof, SMembers),
	row("srandmember", -2, api.OpGet, oneKey, command.NoProof, SRandMember),
	row("sscan", -3, api.OpGet, oneKey, command.NoProof, SScan),
	row("sunion", -2, api.OpGet, allKeys, command.NoProof, SCombine(Union)),
	row("sinter", -2, api.OpGet, allKeys, command.NoProof, SCombine(Intersection)),
	row("sdiff", -2, api.OpGet, allKeys, command.NoProof, SCombine(Difference)),
	row("sintercard", -3, api.OpGet, countFirst, command.NoProof, SInterCard),
	row("sunionstore", -3, api.OpSet, allKeys, command.NoProof, SCombineStore(Union)),
	row("sinterstore", -3, api.OpSet, allKeys, command.NoProof, SCombineStore(Intersection)),
	row("sdiffstore", -3, api.OpSet, allKeys, command.NoProof, SCombineStore(Difference)),

	// Sorted sets
	row("zadd", -4, api.OpSet, oneKey, command.ProvedByPositive, ZAdd),
	row("zincrby", 4, api.OpIncrement, oneKey, command.NoProof, ZIncrBy),
	row("zrem", -3, api.OpDelete, oneKey, command.ProvedByPositive, ZRem),
	row("zpopmin", -2, api.OpDelete, oneKey, command.ProvedByElements, ZPop(Front)),
	row("zpopmax", -2, api.OpDelete, oneKey, command.ProvedByElements, ZPop(Back)),
	row("zmpop", -4, api.OpDelete, countFirst, command.NoProof, ZMPop),
	row("zremrangebyrank", 4, api.OpDelete, oneKey, command.ProvedByPositive, ZRemRange(ByRank)),
	row("zremrangebyscore", 4, api.OpDelete, oneKey, command.ProvedByPositive, ZRemRange(ByScore)),
	row("zremrangebylex", 4, api.OpDelete, oneKey, command.ProvedByPositive, ZRemRange(ByLex)),
	row("zcard", 2, api.OpGet, oneKey, command.NoProof, Length(valuetype.SortedSet)),
	row("zscore", 3, api.OpGet, oneKey, command.NoProof, ZScore),
	row("zmscore", -3, api.OpGet, oneKey, command.NoProof, ZMScore),
	row("zrank", -3, api.OpGet, oneKey, command.NoProof, ZRank(Front)),
	row("zrevrank", -3, api.OpGet, oneKey, command.NoProof, ZRank(Back)),
	row("zrandmember", -2, api.OpGet, oneKey, command.NoProof, ZRandMember),
	row("zscan", -3, api.OpGet, oneKey, command.NoProof, ZScan),
	row("zcount", 4, api.OpGet, oneKey, command.NoProof, ZCount(ByScore)),
	row("zlexcount", 4, api.OpGet, oneKey, command.NoProof, ZCount(ByLex)),
	row("zrange", -4, api.OpGet, oneKey, command.NoProof, ZRange),
	row("zrevrange", -4, api.OpGet, oneKey, command.NoProof, ZRangeBy(ByRank, Back)),
	row("zrangebyscore", -4, api.OpGet, oneKey, command.NoProof, ZRangeBy(ByScore, Front)),
	row("zrevrangebyscore", -4, api.OpGet, oneKey, command.NoProof, ZRangeBy(ByScore, Back)),
	row("zrangebylex", -4, api.OpGet, oneKey, command.NoProof, ZRangeBy(ByLex, Front)),
	row("zrevrangebylex", -4, api.OpGet, oneKey, command.NoProof, ZRangeBy(ByLex, Back)),
	row("zrangestore", -5, api.OpSet, twoKeys, command.NoProof, ZRangeStore),
	row("zunion", -3, api.OpGet, countFirst, command.NoProof, ZCombine(Union)),
	row("zinter", -3, api.OpGet, countFirst, command.NoProof, ZCombine(Intersection)),
	row("zdiff", -3, api.OpGet, countFirst, command.NoProof, ZCombine(Difference)),
	row("zintercard", -3, api.OpGet, countFirst, command.NoProof, ZInterCard),
	row("zunionstore", -4, api.OpSet, keyThenCount, command.NoProof, ZCombineStore(Union)),
	row("zinterstore", -4, api.OpSet, keyThenCount, command.NoProof, ZCombineStore(Intersection)),
	row("zdiffstore", -4, api.OpSet, keyThenCount, command.NoProof, ZCombineStore(Difference)),

	// Streams. XREAD never waits here. Package blocking does the waiting for its option BLOCK.
	row("xadd", -5, api.OpSet, oneKey, command.ProvedByValue, XAdd),
	row("xsetid", -3, api.OpSet, oneKey, command.NoProof, XSetID),
	row("xdel", -3, api.OpDelete, oneKey, command.ProvedByPositive, XDel),
	row("xtrim", -4, api.OpDelete, oneKey, command.ProvedByPositive, XTrim),
	row("xlen", 2, api.OpGet, oneKey, command.NoProof, Length(valuetype.Stream)),
	row("xrange", -4, api.OpGet, oneKey, command.NoProof, XRange(Front)),
	row("xrevrange", -4, api.OpGet, oneKey, command.NoProof, XRange(Back)),
	row("xread", -4, api.OpGet, afterStreams, command.NoProof, XRead),
	row("xinfo", -2, api.OpGet, afterSubcommand, command.NoProof, XInfo),

	// Bit fields and HyperLogLogs, which are stored as strings
	row("bitfield", -2, api.OpSet, oneKey, command.NoProof, BitField),
	row("bitfield_ro", -2, api.OpGet, oneKey, command.NoProof, BitField),
	row("pfadd", -2, api.OpSet, oneKey, command.ProvedByOne, PFAdd),
	row("pfmerge", -2, api.OpSet, allKeys, command.NoProof, PFMerge),
	row("pfcount", -2, api.OpGet, allKeys, command.NoProof, PFCount),

	// Blocking pops. Here they never wait, which is how Redis runs them inside MULTI. Package blocking
	// does the waiting for the others.
	row("blpop", -3, api.OpDelete, keysThenTimeout, command.NoProof, BPop(Front)),
	row("brpop", -3, api.OpDelete, keysThenTimeout, command.NoProof, BPop(Back)),
	row("blmpop", -5, api.OpDelete, timeoutThenCount, command.NoProof, BLMPop),
	row("blmove", 6, api.OpSet, twoKeys, command.ProvedByValue, LMove),
	row("brpoplpush", 4, api.OpSet, twoKeys, command.ProvedByValue, RPopLPush),
	row("bzpopmin", -3, api.OpDelete, keysThenTimeout, command.NoProof, BZPop(Front)),
	row("bzpopmax", -3, api.OpDelete, keysThenTimeout, command.NoProof, BZPop(Back)),
	row("bzmpop", -5, api.OpDelete, timeoutThenCount, command.NoProof, BZMPop),
	row(Sizes, -2, api.OpGet, eachKey, command.NoProof, sizes),
}

// row returns the row of a command. Each of them may read the values of its keys.
func row(name string, arity int, op api.Op, keys command.Keys, proof func(args) command.Proof, run Command) command.Spec {
	return command.Spec{Name: name, Arity: arity, Op: op, Keys: keys, Reads: command.ReadsValue, Proof: proof, Run: run}
}

// The positions of keys.
var (
	oneKey           = command.Keys{First: 1, Last: 1, Step: 1}
	twoKeys          = command.Keys{First: 1, Last: 2, Step: 1}
	allKeys          = command.Keys{First: 1, Last: -1, Step: 1}
	eachKey          = command.Keys{First: 1, Last: -1, Step: 1, Apart: true}
	keysThenTimeout  = command.Keys{First: 1, Last: -2, Step: 1}
	countFirst       = command.Keys{CountAt: 1}
	timeoutThenCount = command.Keys{CountAt: 2}
	keyThenCount     = command.Keys{First: 1, Last: 1, Step: 1, CountAt: 2}
	afterOperator    = command.Keys{First: 2, Last: -1, Step: 1}
	afterSubcommand  = command.Keys{First: 2, Last: 2, Step: 1}
	afterStreams     = command.Keys{Streams: streamKeys{}}
)

// streamKeys finds the keys of XREAD.
type streamKeys struct{}

func (streamKeys) Find(a args) args {
	read, _ := ParseRead(a, 0) // the command reports an error when it runs
	return read.Keys
}
