package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// This file imitates the requests of BullMQ. Its scripts declare the keys of the queue, and make up the
// keys of the jobs. No key has a hash tag, so the jobs are in all partitions.
//
// The backlog: SIZE completed jobs have aged out together. The script that completes the next job
// deletes them, with six keys for each.

const (
	bullPrefix = "bull:mail:"
	// keepCompleted is the age at which completed jobs are deleted.
	keepCompleted = time.Hour
)

// bullScript returns a script with the names that all of them use.
func bullScript(body string) *redis.Script {
	return redis.NewScript(`
		local waiting, active, completed, events, counter = unpack(KEYS)
		local prefix = ARGV[1]
		local function announce(event, id)
			redis.call("XADD", events, "MAXLEN", "~", 10000, "*", "event", event, "jobId", id)
		end
		local function forget(id)
			local job = prefix .. id
			local parent = redis.call("HMGET", job, "parentKey", "deid")[1]
			if parent then
				redis.call("SREM", parent .. ":dependencies", job)
			end
			local keys = {job}
			for _, part in ipairs({"logs", "dependencies", "processed", "failed", "unsuccessful"}) do
				keys[#keys + 1] = job .. ":" .. part
			end
			redis.call("DEL", unpack(keys))
		end
	` + body)
}

var (
	// bullAdd names a job by the counter, unless ARGV[3] has a name.
	bullAdd = bullScript(`
		local id = redis.call("INCR", counter)
		if ARGV[3] then id = ARGV[3] end
		redis.call("HSET", prefix .. id, "name", "numbered", "data", ARGV[2])
		redis.call("LPUSH", waiting, id)
		announce("waiting", id)
		return id`)
	bullTake = bullScript(`
		local id = redis.call("RPOPLPUSH", waiting, active)
		if not id then return false end
		redis.call("SET", prefix .. id .. ":lock", "token", "PX", 30000)
		redis.call("HINCRBY", prefix .. id, "ats", 1)
		announce("active", id)
		return {id, redis.call("HGET", prefix .. id, "data")}`)
	bullComplete = bullScript(`
		local id, now, oldest = ARGV[2], ARGV[3], ARGV[4]
		if redis.call("DEL", prefix .. id .. ":lock") == 0 then
			return redis.error_reply("job " .. id .. " is not locked")
		end
		redis.call("LREM", active, -1, id)
		redis.call("ZADD", completed, now, id)
		redis.call("HSET", prefix .. id, "finishedOn", now)
		for _, aged in ipairs(redis.call("ZREVRANGEBYSCORE", completed, oldest, "-inf")) do
			forget(aged)
		end
		announce("completed", id)
		return redis.call("ZREMRANGEBYSCORE", completed, "-inf", oldest)`)
	// bullRecover returns the jobs of a worker that has died to the queue.
	bullRecover = bullScript(`
		while redis.call("RPOPLPUSH", active, waiting) do end
		return 0`)
	bullDrain = bullScript(`
		local ids = redis.call("LRANGE", waiting, 0, -1)
		for _, id in ipairs(ids) do
			forget(id)
		end
		redis.call("LTRIM", waiting, #ids, -1)
		return #ids`)
)

// bullKeys returns the KEYS of the scripts.
func bullKeys(prefix string) []string {
	return []string{prefix + "wait", prefix + "active", prefix + "completed", prefix + "events", prefix + "id"}
}

func fillBull() {
	longAgo := time.Now().Add(-2 * keepCompleted).UnixMilli()
	inPipelines(size, func(p redis.Pipeliner, i int) {
		id := fmt.Sprint("old", i)
		p.HSet(ctx, bullPrefix+id, "name", "old", "data", strings.Repeat("x", 300), "finishedOn", longAgo)
		p.ZAdd(ctx, bullPrefix+"completed", redis.Z{Score: float64(longAgo), Member: id})
	})
	inPipelines(fewJobs, func(p redis.Pipeliner, i int) { bullAdd.Eval(ctx, p, bullKeys(bullPrefix), bullPrefix, i) })
}

func workBull() {
	keys := bullKeys(bullPrefix)
	check(bullRecover.Run(ctx, rdb, keys, bullPrefix).Err())
	for {
		job, err := bullTake.Run(ctx, rdb, keys, bullPrefix).StringSlice()
		if errors.Is(err, redis.Nil) {
			return
		}
		check(err)
		id, number := job[0], job[1]
		record(number)
		now := time.Now()
		check(bullComplete.Run(ctx, rdb, keys, bullPrefix, id, now.UnixMilli(), now.Add(-keepCompleted).UnixMilli()).Err())
	}
}

func checkBull() {
	expect("completed jobs", must(rdb.ZCard(ctx, bullPrefix+"completed").Result()), fewJobs)
	expect("old jobs", must(rdb.Exists(ctx, numbered(bullPrefix+"old", size)...).Result()), 0)
	expect("lists with jobs", must(rdb.Exists(ctx, bullPrefix+"wait", bullPrefix+"active").Result()), 0)
}

// drainBull adds jobs with one MULTI, as a flow does, and removes all of them with one script.
func drainBull() {
	const prefix = "bull:flow:"
	keys := bullKeys(prefix)
	check(bullAdd.Load(ctx, rdb).Err())
	timed(fmt.Sprintf("a flow of %d jobs", size), func() {
		flow := rdb.TxPipeline()
		for _, id := range numbered("child", size) {
			bullAdd.EvalSha(ctx, flow, keys, prefix, strings.Repeat("x", 300), id)
		}
		must(flow.Exec(ctx))
	})
	timed("drain", func() { expect("drained jobs", must(bullDrain.Run(ctx, rdb, keys, prefix).Int()), size) })
	expect("jobs", must(rdb.Exists(ctx, numbered(prefix+"child", size)...).Result()), 0)
}
