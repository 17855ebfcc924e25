package command

import (
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/datatype"
)

const (
	front = datatype.Front
	back  = datatype.Back
)

// typeRows are the rows of the command [table] for the data types beyond plain strings, most of which
// package datatype implements.
var typeRows = []Spec{
	{Load, 3, api.OpSet, oneKey, readsValue, noProof, loadPart},
	{Digest, 3, api.OpGet, oneKey, readsValue, noProof, digest},
	{"memory", -2, api.OpGet, afterSubcommand, readsValue, noProof, memoryUsage},

	// Hashes
	{"hset", -4, api.OpSet, oneKey, readsValue, provedByAny, on(datatype.HSet)},
	{"hmset", -4, api.OpSet, oneKey, readsValue, provedByAny, on(datatype.HMSet)},
	{"hsetnx", 4, api.OpSet, oneKey, readsValue, provedByOne, on(datatype.HSetNX)},
	{"hincrby", 4, api.OpIncrement, oneKey, readsValue, provedByAny, on(datatype.HIncrBy)},
	{"hincrbyfloat", 4, api.OpIncrement, oneKey, readsValue, provedByAny, on(datatype.HIncrByFloat)},
	{"hdel", -3, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.HDel)},
	{"hget", 3, api.OpGet, oneKey, readsValue, noProof, on(datatype.HGet)},
	{"hmget", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.HMGet)},
	{"hexists", 3, api.OpGet, oneKey, readsValue, noProof, on(datatype.HExists)},
	{"hstrlen", 3, api.OpGet, oneKey, readsValue, noProof, on(datatype.HStrLen)},
	{"hlen", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.Length(valuetype.Hash))},
	{"hgetall", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.HGetAll)},
	{"hkeys", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.HKeys)},
	{"hvals", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.HVals)},
	{"hrandfield", -2, api.OpGet, oneKey, readsValue, noProof, on(datatype.HRandField)},
	{"hscan", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.HScan)},

	// Lists
	{"lpush", -3, api.OpSet, oneKey, readsValue, provedByAny, on(datatype.Push(front))},
	{"rpush", -3, api.OpSet, oneKey, readsValue, provedByAny, on(datatype.Push(back))},
	{"lpushx", -3, api.OpSet, oneKey, readsValue, provedByPositive, on(datatype.PushX(front))},
	{"rpushx", -3, api.OpSet, oneKey, readsValue, provedByPositive, on(datatype.PushX(back))},
	{"linsert", 5, api.OpSet, oneKey, readsValue, provedByPositive, on(datatype.LInsert)},
	{"lset", 4, api.OpSet, oneKey, readsValue, provedByAny, on(datatype.LSet)},
	{"lmove", 5, api.OpSet, twoKeys, readsValue, provedByValue, on(datatype.LMove)},
	{"rpoplpush", 3, api.OpSet, twoKeys, readsValue, provedByValue, on(datatype.RPopLPush)},
	{"lpop", -2, api.OpDelete, oneKey, readsValue, provedByElements, on(datatype.Pop(front))},
	{"rpop", -2, api.OpDelete, oneKey, readsValue, provedByElements, on(datatype.Pop(back))},
	{"lmpop", -4, api.OpDelete, countFirst, readsValue, noProof, on(datatype.LMPop)},
	{"lrem", 4, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.LRem)},
	{"ltrim", 4, api.OpDelete, oneKey, readsValue, noProof, on(datatype.LTrim)},
	{"llen", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.Length(valuetype.List))},
	{"lindex", 3, api.OpGet, oneKey, readsValue, noProof, on(datatype.LIndex)},
	{"lrange", 4, api.OpGet, oneKey, readsValue, noProof, on(datatype.LRange)},
	{"lpos", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.LPos)},

	// Sets
	{"sadd", -3, api.OpSet, oneKey, readsValue, provedByPositive, on(datatype.SAdd)},
	{"smove", 4, api.OpSet, twoKeys, readsValue, noProof, on(datatype.SMove)},
	{"srem", -3, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.SRem)},
	{"spop", -2, api.OpDelete, oneKey, readsValue, provedByElements, on(datatype.SPop)},
	{"scard", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.Length(valuetype.Set))},
	{"sismember", 3, api.OpGet, oneKey, readsValue, noProof, on(datatype.SIsMember)},
	{"smismember", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.SMIsMember)},
	{"smembers", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.SMembers)},
	{"srandmember", -2, api.OpGet, oneKey, readsValue, noProof, on(datatype.SRandMember)},
	{"sscan", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.SScan)},
	{"sunion", -2, api.OpGet, allKeys, readsValue, noProof, on(datatype.SCombine(datatype.Union))},
	{"sinter", -2, api.OpGet, allKeys, readsValue, noProof, on(datatype.SCombine(datatype.Intersection))},
	{"sdiff", -2, api.OpGet, allKeys, readsValue, noProof, on(datatype.SCombine(datatype.Difference))},
	{"sintercard", -3, api.OpGet, countFirst, readsValue, noProof, on(datatype.SInterCard)},
	{"sunionstore", -3, api.OpSet, allKeys, readsValue, noProof, on(datatype.SCombineStore(datatype.Union))},
	{"sinterstore", -3, api.OpSet, allKeys, readsValue, noProof, on(datatype.SCombineStore(datatype.Intersection))},
	{"sdiffstore", -3, api.OpSet, allKeys, readsValue, noProof, on(datatype.SCombineStore(datatype.Difference))},

	// Sorted sets
	{"zadd", -4, api.OpSet, oneKey, readsValue, provedByPositive, on(datatype.ZAdd)},
	{"zincrby", 4, api.OpIncrement, oneKey, readsValue, noProof, on(datatype.ZIncrBy)},
	{"zrem", -3, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.ZRem)},
	{"zpopmin", -2, api.OpDelete, oneKey, readsValue, provedByElements, on(datatype.ZPop(front))},
	{"zpopmax", -2, api.OpDelete, oneKey, readsValue, provedByElements, on(datatype.ZPop(back))},
	{"zmpop", -4, api.OpDelete, countFirst, readsValue, noProof, on(datatype.ZMPop)},
	{"zremrangebyrank", 4, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.ZRemRange(datatype.ByRank))},
	{"zremrangebyscore", 4, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.ZRemRange(datatype.ByScore))},
	{"zremrangebylex", 4, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.ZRemRange(datatype.ByLex))},
	{"zcard", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.Length(valuetype.SortedSet))},
	{"zscore", 3, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZScore)},
	{"zmscore", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZMScore)},
	{"zrank", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRank(front))},
	{"zrevrank", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRank(back))},
	{"zrandmember", -2, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRandMember)},
	{"zscan", -3, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZScan)},
	{"zcount", 4, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZCount(datatype.ByScore))},
	{"zlexcount", 4, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZCount(datatype.ByLex))},
	{"zrange", -4, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRange)},
	{"zrevrange", -4, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRangeBy(datatype.ByRank, back))},
	{"zrangebyscore", -4, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRangeBy(datatype.ByScore, front))},
	{"zrevrangebyscore", -4, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRangeBy(datatype.ByScore, back))},
	{"zrangebylex", -4, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRangeBy(datatype.ByLex, front))},
	{"zrevrangebylex", -4, api.OpGet, oneKey, readsValue, noProof, on(datatype.ZRangeBy(datatype.ByLex, back))},
	{"zrangestore", -5, api.OpSet, twoKeys, readsValue, noProof, on(datatype.ZRangeStore)},
	{"zunion", -3, api.OpGet, countFirst, readsValue, noProof, on(datatype.ZCombine(datatype.Union))},
	{"zinter", -3, api.OpGet, countFirst, readsValue, noProof, on(datatype.ZCombine(datatype.Intersection))},
	{"zdiff", -3, api.OpGet, countFirst, readsValue, noProof, on(datatype.ZCombine(datatype.Difference))},
	{"zintercard", -3, api.OpGet, countFirst, readsValue, noProof, on(datatype.ZInterCard)},
	{"zunionstore", -4, api.OpSet, keyThenCount, readsValue, noProof, on(datatype.ZCombineStore(datatype.Union))},
	{"zinterstore", -4, api.OpSet, keyThenCount, readsValue, noProof, on(datatype.ZCombineStore(datatype.Intersection))},
	{"zdiffstore", -4, api.OpSet, keyThenCount, readsValue, noProof, on(datatype.ZCombineStore(datatype.Difference))},

	// Streams. XREAD never waits here. Package blocking does the waiting for its option BLOCK.
	{"xadd", -5, api.OpSet, oneKey, readsValue, provedByValue, on(datatype.XAdd)},
	{"xsetid", -3, api.OpSet, oneKey, readsValue, noProof, on(datatype.XSetID)},
	{"xdel", -3, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.XDel)},
	{"xtrim", -4, api.OpDelete, oneKey, readsValue, provedByPositive, on(datatype.XTrim)},
	{"xlen", 2, api.OpGet, oneKey, readsValue, noProof, on(datatype.Length(valuetype.Stream))},
	{"xrange", -4, api.OpGet, oneKey, readsValue, noProof, on(datatype.XRange(front))},
	{"xrevrange", -4, api.OpGet, oneKey, readsValue, noProof, on(datatype.XRange(back))},
	{"xread", -4, api.OpGet, afterStreams, readsValue, noProof, on(datatype.XRead)},
	{"xinfo", -2, api.OpGet, afterSubcommand, readsValue, noProof, on(datatype.XInfo)},

	// Bit fields and HyperLogLogs, which are stored as strings
	{"bitfield", -2, api.OpSet, oneKey, readsValue, noProof, on(datatype.BitField)},
	{"bitfield_ro", -2, api.OpGet, oneKey, readsValue, noProof, on(datatype.BitField)},
	{"pfadd", -2, api.OpSet, oneKey, readsValue, provedByOne, on(datatype.PFAdd)},
	{"pfmerge", -2, api.OpSet, allKeys, readsValue, noProof, on(datatype.PFMerge)},
	{"pfcount", -2, api.OpGet, allKeys, readsValue, noProof, on(datatype.PFCount)},

	// Blocking pops. Here they never wait, which is how Redis runs them inside MULTI. Package blocking
	// does the waiting for the others.
	{"blpop", -3, api.OpDelete, keysThenTimeout, readsValue, noProof, on(datatype.BPop(front))},
	{"brpop", -3, api.OpDelete, keysThenTimeout, readsValue, noProof, on(datatype.BPop(back))},
	{"blmpop", -5, api.OpDelete, timeoutThenCount, readsValue, noProof, on(datatype.BLMPop)},
	{"blmove", 6, api.OpSet, twoKeys, readsValue, provedByValue, on(datatype.LMove)},
	{"brpoplpush", 4, api.OpSet, twoKeys, readsValue, provedByValue, on(datatype.RPopLPush)},
	{"bzpopmin", -3, api.OpDelete, keysThenTimeout, readsValue, noProof, on(datatype.BZPop(front))},
	{"bzpopmax", -3, api.OpDelete, keysThenTimeout, readsValue, noProof, on(datatype.BZPop(back))},
	{"bzmpop", -5, api.OpDelete, timeoutThenCount, readsValue, noProof, on(datatype.BZMPop)},
}

// on turns a command of package datatype, which takes the interface [datatype.Tx], into a [Spec.Run].
func on(run datatype.Command) func(*Tx, args) (reply, error) {
	return func(tx *Tx, a args) (reply, error) { return run(tx, a) }
}
