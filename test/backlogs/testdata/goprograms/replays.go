package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// Each function of this file imitates those requests of one program that grow with its data.

var payload = strings.Repeat("x", 300)

// horizon trims old jobs, and clears a queue with a script that scans all recent jobs.
func horizon() {
	const recent = "horizon:recent_jobs"
	jobs := numbered("horizon:job", size)
	inPipelines(size, func(p redis.Pipeliner, i int) {
		p.ZAdd(ctx, recent, redis.Z{Score: -2, Member: jobs[i]}, redis.Z{Score: -1, Member: fmt.Sprintf("%036d", i)})
		p.HSet(ctx, jobs[i], "status", "pending", "queue", i%2, "payload", payload)
	})
	timed(fmt.Sprintf("trimming %d jobs", size), func() {
		expect("trimmed jobs", must(rdb.ZRemRangeByScore(ctx, recent, "-1", "+inf").Result()), size)
	})
	const clearQueue = `
		local cursor, cleared = 0, 0
		while cursor ~= "0" do
			local page
			cursor, page = unpack(redis.call("ZSCAN", KEYS[1], cursor))
			for i = 1, #page, 2 do
				local status, queue = unpack(redis.call("HMGET", page[i], "status", "queue"))
				if status == "pending" and queue == ARGV[1] then
					redis.call("ZREM", KEYS[1], page[i])
					cleared = cleared + redis.call("DEL", page[i])
				end
			end
		end
		return cleared`
	timed("clearing one of two queues", func() {
		expect("cleared jobs", must(rdb.Eval(ctx, clearQueue, []string{recent}, 1).Int()), size/2)
	})
	expect("jobs", must(rdb.Exists(ctx, jobs...).Result()), size-size/2)
}

// symfony invalidates a tag as RedisTagAwareAdapter does: one script deletes all items of the tag.
func symfony() {
	const tag = "symfony:tag"
	items := numbered("symfony:item", size)
	inPipelines(size, func(p redis.Pipeliner, i int) {
		p.Set(ctx, items[i], payload, 0)
		p.SAdd(ctx, tag, items[i])
	})
	const invalidate = `
		local cursor, members
		while cursor ~= "0" do
			cursor, members = unpack(redis.call("SSCAN", KEYS[1], cursor or "0", "COUNT", 5000))
			local deleted = {}
			for _, item in ipairs(members) do
				if pcall(redis.call, "DEL", item) then deleted[#deleted + 1] = item end
			end
			if deleted[1] then redis.call("SREM", KEYS[1], unpack(deleted)) end
		end
		return redis.call("SUNIONSTORE", KEYS[1] .. ":left", KEYS[1])`
	timed(fmt.Sprintf("invalidating %d items", size), func() {
		expect("items left in the tag", must(rdb.Eval(ctx, invalidate, []string{tag}).Int()), 0)
	})
	expect("items", must(rdb.Exists(ctx, items...).Result()), 0)
}

// redisson reads a whole map in a script, announces expired entries, and deletes keys by a pattern.
func redisson() {
	const cache, channel = "redisson:cache", "redisson:expired"
	keys := numbered("redisson:bucket", size)
	inPipelines(size, func(p redis.Pipeliner, i int) {
		p.HSet(ctx, cache, i, payload)
		p.Set(ctx, keys[i], payload, 0)
	})
	const readAll = `
		local entries = {}
		for i, text in ipairs(redis.call("HGETALL", KEYS[1])) do
			redis.call("ZSCORE", KEYS[2], i)
			entries[i] = text
		end
		return entries`
	timed(fmt.Sprintf("reading a map of %d entries", size), func() {
		expect("fields and values", len(must(rdb.Eval(ctx, readAll, []string{cache, cache + ":idle"}).Slice())), 2*size)
	})

	// Redisson takes 100 entries at a time, and stops announcing them when PUBLISH returns 0.
	const evict = `
		for field = 0, 99 do
			local event = struct.pack("Lc0", #ARGV[2], ARGV[2])
			if redis.call("PUBLISH", ARGV[1], event) == 0 then return field end
			redis.call("HDEL", KEYS[1], field)
		end
		return 100`
	listener := rdb.Subscribe(ctx, channel)
	must(listener.Receive(ctx))
	expect("announced entries", must(rdb.Eval(ctx, evict, []string{cache}, channel, payload).Int()), 100)
	for range 100 {
		must(listener.ReceiveMessage(ctx))
	}

	const deleteByPattern = `
		local found, deleted = redis.call("KEYS", ARGV[1]), 0
		for first = 1, #found, 5000 do
			deleted = deleted + redis.call("DEL", unpack(found, first, math.min(first + 4999, #found)))
		end
		return deleted`
	timed("deleting as many keys by a pattern", func() {
		expect("deleted keys", must(rdb.Eval(ctx, deleteByPattern, nil, "redisson:bucket*").Int()), size)
	})
}

// resque reads a whole queue, and removes all copies of one job from it.
func resque() {
	const queue = "resque:queue:default"
	job := func(i int) string { return fmt.Sprintf(`{"class":"Archive","args":["%060d"]}`, i%10) }
	inPipelines(size, func(p redis.Pipeliner, i int) { p.RPush(ctx, queue, job(i)) })
	timed(fmt.Sprintf("reading %d jobs", size), func() {
		expect("jobs", len(must(rdb.LRange(ctx, queue, 0, -1).Result())), size)
	})
	timed("removing every tenth", func() {
		expect("removed jobs", must(rdb.LRem(ctx, queue, 0, job(3)).Result()), size/10)
	})
}

// juiceFS reads a large directory, and clones 1,000 of its files, for each of which it watches two keys.
func juiceFS() {
	const directory, batch = "juicefs:d1", 1000
	inPipelines(size, func(p redis.Pipeliner, i int) { p.HSet(ctx, directory, fmt.Sprint("file", i), "123456789") })
	timed(fmt.Sprintf("reading a directory of %d files", size), func() {
		expect("files", len(must(rdb.HGetAll(ctx, directory).Result())), size)
	})
	clone := func(tx *redis.Tx) error {
		_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
			for _, inode := range numbered("juicefs:clone", batch) {
				p.Set(ctx, inode, payload, 0)
				p.HSet(ctx, "juicefs:d2", inode, "123456789")
			}
			return nil
		})
		return err
	}
	timed("cloning 1,000 files", func() { check(rdb.Watch(ctx, clone, numbered("juicefs:source", 2*batch)...)) })
	expect("clones", must(rdb.HLen(ctx, "juicefs:d2").Result()), batch)
}

// gocraft retries all dead jobs, 1,000 with each script. Each job has an error text of 3 kB.
func gocraft() {
	keys := []string{"work:dead", "work:jobs:scan"}
	inPipelines(size, func(p redis.Pipeliner, i int) {
		job := fmt.Sprintf(`{"id":"%d","args":{"layer":"%s"},"err":"%s"}`, i, payload, strings.Repeat(payload, 10))
		p.ZAdd(ctx, keys[0], redis.Z{Score: 1, Member: job})
	})
	const retry = `
		local dead = redis.call("ZRANGEBYSCORE", KEYS[1], "-inf", "+inf", "LIMIT", 0, 1000)
		for _, text in ipairs(dead) do
			local job = cjson.decode(text)
			job.err = nil
			redis.call("ZREM", KEYS[1], text)
			redis.call("LPUSH", KEYS[2], cjson.encode(job))
		end
		return #dead`
	timed(fmt.Sprintf("retrying %d dead jobs", size), func() {
		for retried := 1; retried > 0; {
			retried = must(rdb.Eval(ctx, retry, keys).Int())
		}
	})
	expect("queued jobs", must(rdb.LLen(ctx, keys[1]).Result()), size)
}

// gitLab replaces the cached names of all branches of a repository in one MULTI, and reads them.
func gitLab() {
	const branches = "gitlab:branch_names"
	timed(fmt.Sprintf("caching %d branches", size), func() {
		multi := rdb.TxPipeline()
		multi.Unlink(ctx, branches)
		for names := range slices.Chunk(numbered("feature/change-", size), 1000) {
			multi.SAdd(ctx, branches, names)
		}
		multi.Expire(ctx, branches, time.Hour)
		must(multi.Exec(ctx))
	})
	timed("reading them", func() { expect("branches", len(must(rdb.SMembers(ctx, branches).Result())), size) })
}

// sentry reads the names of all pending counters, and removes them with one command.
func sentry() {
	const pending = "sentry:b:p"
	inPipelines(size, func(p redis.Pipeliner, i int) {
		p.ZAdd(ctx, pending, redis.Z{Score: float64(i), Member: fmt.Sprintf("b:k:sentry.group:%032d", i)})
	})
	timed(fmt.Sprintf("taking %d counters", size), func() {
		names := must(rdb.ZRange(ctx, pending, 0, -1).Result())
		expect("removed counters", must(rdb.ZRem(ctx, pending, names).Result()), size)
	})
}

// nextcloud clears its cache with KEYS and one DEL, as cachelib does too.
func nextcloud() {
	inPipelines(size, func(p redis.Pipeliner, i int) { p.Set(ctx, fmt.Sprint("nextcloud:", i), i, time.Hour) })
	timed(fmt.Sprintf("clearing %d keys", size), func() {
		keys := must(rdb.Keys(ctx, "nextcloud:*").Result())
		expect("deleted keys", must(rdb.Del(ctx, keys...).Result()), size)
	})
}
