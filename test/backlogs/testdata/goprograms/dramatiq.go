package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// This file imitates the requests of Dramatiq. Its script declares only the namespace, which is no key
// with data. A worker keeps the IDs of the jobs that it has fetched in a set of its own.
//
// The backlog: a worker has died with SIZE jobs, and as many dead letters of 1 kB have expired. One run of
// the maintenance returns the jobs, asks with KEYS whether the worker has more, and deletes the letters.

const (
	heartbeatsKey  = "dramatiq:__heartbeats__"
	deadLettersKey = "dramatiq:default.XQ"
	messagesKey    = "dramatiq:default.msgs"
	// heartbeatTimeout is the silence after which a worker counts as dead. Dramatiq's default is a minute.
	heartbeatTimeout = time.Second
	prefetch         = 16
)

// dramatiqScript returns a script that begins with the heartbeat of its worker.
func dramatiqScript(body string) *redis.Script {
	return redis.NewScript(`
		local worker, now = ARGV[1], tonumber(ARGV[2])
		local queue, heartbeats = KEYS[1] .. ":default", KEYS[1] .. ":__heartbeats__"
		local messages = queue .. ".msgs"
		local function fetchedBy(name) return KEYS[1] .. ":__acks__." .. name .. "." end
		redis.call("ZADD", heartbeats, now, worker)
	` + body)
}

var (
	// Dramatiq finds out how many values unpack takes. That needs an error which pcall catches.
	dramatiqProbe = redis.NewScript(`
		local values, fitting = {}, 0
		repeat
			fitting = #values
			for i = #values + 1, 2 * #values + 999 do values[i] = 0 end
		until not pcall(function() unpack(values) end)
		return fitting`)
	dramatiqMaintain = dramatiqScript(`
		local timeout, batch = tonumber(ARGV[3]), tonumber(ARGV[4])
		for _, silent in ipairs(redis.call("ZRANGEBYSCORE", heartbeats, 0, now - timeout)) do
			local fetched = fetchedBy(silent) .. "default"
			for _, id in ipairs(redis.call("SMEMBERS", fetched)) do
				if redis.call("HEXISTS", messages, id) == 1 then
					redis.call("RPUSH", queue, id)
				end
			end
			redis.call("DEL", fetched)
			if #redis.call("KEYS", fetchedBy(silent) .. "*") == 0 then
				redis.call("ZREM", heartbeats, silent)
			end
		end
		local letters = queue .. ".XQ"
		local expired = redis.call("ZRANGEBYSCORE", letters, 0, now - timeout)
		for first = 1, #expired, batch do
			local last = math.min(first + batch - 1, #expired)
			redis.call("ZREM", letters, unpack(expired, first, last))
			redis.call("HDEL", letters .. ".msgs", unpack(expired, first, last))
		end
		return #expired`)
	dramatiqFetch = dramatiqScript(`
		local ids = redis.call("LPOP", queue, ARGV[3])
		if not ids then return {} end
		redis.call("SADD", fetchedBy(worker) .. "default", unpack(ids))
		return redis.call("HMGET", messages, unpack(ids))`)
	dramatiqAck = dramatiqScript(`
		if redis.call("SREM", fetchedBy(worker) .. "default", ARGV[3]) == 0 then return 0 end
		return redis.call("HDEL", messages, ARGV[3])`)
)

// dispatch runs a script as the worker that this process is.
func dispatch(script *redis.Script, args ...any) *redis.Cmd {
	args = append([]any{os.Getpid(), time.Now().UnixMilli()}, args...)
	return script.Run(ctx, rdb, []string{"dramatiq"}, args...)
}

// messageID returns an ID with the length of a UUID.
func messageID(number int) string { return fmt.Sprintf("%036d", number) }

func fillDramatiq() {
	check(rdb.ZAdd(ctx, heartbeatsKey, redis.Z{Score: 1, Member: "dead"}).Err())
	inPipelines(size, func(p redis.Pipeliner, i int) {
		p.HSet(ctx, messagesKey, messageID(i), fmt.Sprintf("%-300d", i))
		p.SAdd(ctx, "dramatiq:__acks__.dead.default", messageID(i))
		p.HSet(ctx, deadLettersKey+".msgs", messageID(size+i), strings.Repeat("x", 1000))
		p.ZAdd(ctx, deadLettersKey, redis.Z{Score: 1, Member: messageID(size + i)})
	})
}

func workDramatiq() {
	batch := must(dramatiqProbe.Run(ctx, rdb, nil).Int()) / 2
	for {
		messages := must(dispatch(dramatiqFetch, prefetch).StringSlice())
		if len(messages) == 0 {
			check(dispatch(dramatiqMaintain, heartbeatTimeout.Milliseconds(), batch).Err())
			time.Sleep(100 * time.Millisecond)
		}
		for _, message := range messages {
			number := strings.TrimSpace(message)
			record(number)
			check(dispatch(dramatiqAck, messageID(must(strconv.Atoi(number)))).Err())
		}
	}
}

func checkDramatiq() {
	expect("keys beside the heartbeats", len(must(rdb.Keys(ctx, "dramatiq:*").Result()))-1, 0)
	expect("workers", must(rdb.ZCard(ctx, heartbeatsKey).Result()), 1)
}
