package conformance_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// manyArgs returns a format for each number below count. It gets the number, the same modulo 1009, and modulo 7.
func manyArgs(format string, count int) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format, i, i%1009, i%7)
	}
	return text.String()
}

// Commands with many elements go through them in another order than that of their arguments, and in batches.
// The keys are in several partitions, so some of their pages come from other nodes.
func TestCommandsWithManyElementsAgainstRedis(t *testing.T) {
	need.FullSpeed(t)
	t.Parallel()
	theirs := rawredis.Dial(t, startRedis(t))
	ours := rawredis.Dial(t, testworld.StartThree(t, testworld.OnLoopback(t))[0].RedisAddr)
	const many, some = 20_000, 3000
	const popJobs = "for_i=1,2000_do_redis.call('lmove',KEYS[1],KEYS[2],'right','left')redis.call('zincrby',KEYS[3],1,'m'..i*7)end"
	inMulti := func(commands string) string { return "MULTI;" + commands + ";INCR n;INCR o;INCR p;EXEC" }
	for _, script := range []string{
		"HSET small" + manyArgs(" f%[3]d%[2]d %[1]d", 100) + ";HSET small" + manyArgs(" g%[3]d %[1]d", 30) + ";HGETALL small",
		"HSET h" + manyArgs(" f%[1]d %[2]d", many) + manyArgs(" f%[2]d %[1]d", some) + ";HDEL h" + manyArgs(" f%[2]d%[3]d", some),
		inMulti("HMGET h"+manyArgs(" f%[1]d", many)) + ";HLEN h",
		"ZADD z" + manyArgs(" %[2]d m%[1]d", many) + manyArgs(" %[3]d m%[2]d", some),
		inMulti("ZADD z GT CH"+manyArgs(" %[2]d m%[2]d%[3]d", 4*some)+";ZREM z"+manyArgs(" m%[3]d%[2]d", some)) + ";ZRANGE z 0 -1 WITHSCORES",
		"SADD s" + manyArgs(" m%[1]d%[3]d", 2*many) + ";SADD t" + manyArgs(" m%[1]d", many) + ";SREM s" + manyArgs(" m%[2]d0", some),
		"SINTERCARD 2 s t;SINTERCARD 2 s t LIMIT 700;SDIFFSTORE u s t;SMISMEMBER u" + manyArgs(" m%[1]d", many),
		"ZUNIONSTORE y 3 z s z WEIGHTS 0.1 3 0.7;ZRANGE y 0 -1 WITHSCORES;ZINTER 3 y t z AGGREGATE MAX WITHSCORES;ZDIFF 3 y s t",
		inMulti("ZREMRANGEBYRANK y 100 9000;ZPOPMAX y 5000") + ";RENAME y x;ZREMRANGEBYRANK x 50 -3000;ZMSCORE x" + manyArgs(" m%[1]d", many),
		"RPUSH l" + manyArgs(" %[3]d %[3]d %[2]d", many),
		inMulti("LREM l 4001 3;LREM l -5001 4;LREM l 0 5;LPOS l 6 COUNT 0;LINSERT l AFTER 1008 x") + ";LRANGE l 0 -1",
		"EVAL " + popJobs + " 3 l k z;LRANGE k 0 -1;ZRANGESTORE w z 5 -5;ZPOPMIN w 19000;RPOP l 35000",
	} {
		steps := rawredis.Steps(script)
		if steps[0].Name() == "eval" {
			steps[0].Args[1] = strings.ReplaceAll(popJobs, "_", " ")
		}
		for i, want := range theirs.Do(steps) {
			if got := ours.Do(steps[i : i+1])[0]; got.Raw != want.Raw || got.IsError() {
				t.Fatalf("%.100s:\n store %.300q\n Redis %.300q", steps[i], got.Raw, want.Raw)
			}
		}
	}
}
