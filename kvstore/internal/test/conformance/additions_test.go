package conformance_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// This file checks the commands whose replies cannot be compared with those of Redis 7.0.

// checkLastReplies plays each script on a new connection, and checks how its last reply begins.
func checkLastReplies(t *testing.T, w *testworld.World, scripts map[string]string) {
	t.Helper()
	for script, want := range scripts {
		replies := w.RawRedis().Do(rawredis.Steps(script))
		if got := replies[len(replies)-1].Raw; !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

func TestRankWithScore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		w.RawRedis().Do(rawredis.Steps("ZADD z 1 a 2.5 b 3 c 4 d;SET s x"))
		checkLastReplies(t, w, map[string]string{
			"ZRANK z b WITHSCORE":            "*2\r\n:1\r\n$3\r\n2.5\r\n",
			"HELLO 3;ZREVRANK z b withscore": "*2\r\n:2\r\n,2.5\r\n",
			"ZRANK z x WITHSCORE":            "*-1\r\n",
			"ZREVRANK none x WITHSCORE":      "*-1\r\n",
			"HELLO 3;ZRANK z x WITHSCORE":    "_\r\n",
			"ZRANK z x":                      "$-1\r\n",
			"ZRANK s x WITHSCORE":            "-WRONGTYPE ",
			"ZRANK s x WITHSCORES":           "-ERR syntax error\r\n",
			"ZREVRANK z b WITHSCORE more":    "-ERR wrong number of arguments for 'zrevrank' command\r\n",

			"EVAL return(redis.call('zrank','z','b','withscore')) 0": "*2\r\n:1\r\n$3\r\n2.5\r\n",
		})
	})
}

func TestScanWithoutValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		w.RawRedis().Do(rawredis.Steps("HSET h a 1 b 2 NOVALUES 3;SADD s a;ZADD z 1 a"))
		const cursor = "*2\r\n$1\r\n0\r\n"
		checkLastReplies(t, w, map[string]string{
			"HSCAN h 0 NOVALUES":                 cursor + "*3\r\n$1\r\na\r\n$1\r\nb\r\n$8\r\nNOVALUES\r\n",
			"HSCAN h 0 novalues MATCH b COUNT 5": cursor + "*1\r\n$1\r\nb\r\n",
			"HSCAN h 0 MATCH NOVALUES":           cursor + "*2\r\n$8\r\nNOVALUES\r\n$1\r\n3\r\n",
			"HSCAN h 0 NOVALUES COUNT":           "-ERR syntax error",
			"SSCAN s 0 NOVALUES":                 "-ERR ",
			"ZSCAN z 0 NOVALUES":                 "-ERR ",
		})
	})
}

func TestReadFromTheLastRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		c := w.RawRedis()
		c.Do(rawredis.Steps("XADD s 1 f v;XADD s 2 f v;XADD empty 1 f v;XDEL empty 1"))
		same := func(got rawredis.Value, script string) {
			t.Helper()
			if want := c.Do(rawredis.Steps(script))[0]; got.Raw != want.Raw {
				t.Errorf("got %q, want %q as for %s", got.Raw, want.Raw, script)
			}
		}
		for _, script := range []string{"XREAD STREAMS s +", "XREAD COUNT 5 BLOCK 0 STREAMS none s empty + + +"} {
			same(c.Do(rawredis.Steps(script))[0], "XREAD STREAMS s 1")
		}

		woken := make(chan rawredis.Value)
		waiter := w.RawRedis()
		go func() { woken <- waiter.Do(rawredis.Steps("XREAD BLOCK 0 STREAMS empty +"))[0] }()
		synctest.Wait()
		c.Do(rawredis.Steps("MULTI;XADD empty 2 f v;XADD empty 3 f v;EXEC"))
		same(<-woken, "XREAD STREAMS empty 1")
	})
}

func TestProbesOfLibraries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checkLastReplies(t, testworld.Start(t), map[string]string{
			"ROLE":                              "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n",
			"LATENCY LATEST":                    "*0\r\n",
			"HELLO 3;LATENCY HISTOGRAM":         "%0\r\n",
			"MODULE LIST":                       "*0\r\n",
			"EVAL return(redis.breakpoint()) 0": "$-1\r\n",
		})
	})
}

func TestMemoryUsage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		w.RawRedis().Do(rawredis.Steps("SET key 1234567"))
		checkLastReplies(t, w, map[string]string{
			"MEMORY USAGE key":                     ":10\r\n",
			"memory usage key samples 0 SAMPLES 9": ":10\r\n",
			"MEMORY USAGE none":                    "$-1\r\n",
			"MEMORY USAGE":                         "-ERR wrong number of arguments for 'memory|usage' command\r\n",
			"MEMORY USAGE none SAMPLES":            "-ERR syntax error\r\n",
			"MEMORY USAGE none SAMPLES -1":         "-ERR syntax error\r\n",
			"MEMORY USAGE none SAMPLES x":          "-ERR value is not an integer",
			"MEMORY STATS":                         "-UNSUPPORTED unknown subcommand 'STATS'",
			"MEMORY NONSENSE":                      "-ERR unknown subcommand 'NONSENSE'",
			"COMMAND GETKEYS MEMORY USAGE key":     "*1\r\n$3\r\nkey\r\n",

			"MULTI;SET a bc;MEMORY USAGE a;MEMORY USAGE key;EXEC": "*3\r\n+OK\r\n:3\r\n:10\r\n",
			"EVAL return(redis.call('memory','usage','key')) 0":   ":10\r\n",
		})
	})
}

func TestMemoryUsageOfCollectionsIsNearTheirData(t *testing.T) {
	const elements, width = 500, 200
	synctest.Test(t, func(t *testing.T) {
		c := testworld.Start(t).RawRedis()
		for add, copies := range map[string]int{"RPUSH": 1, "SADD": 1, "HSET": 1, "ZADD": 2} {
			fill := []string{add, add}
			for i := range elements {
				if add == "HSET" || add == "ZADD" {
					fill = append(fill, strconv.Itoa(i))
				}
				fill = append(fill, fmt.Sprintf("%-*d", width, i))
			}
			c.Do([]rawredis.Step{{Args: fill}})
			usage := func(script string) int {
				replies := c.Do(rawredis.Steps(strings.ReplaceAll(script, "key", add)))
				last := replies[len(replies)-1]
				if len(last.Items) > 0 {
					last = last.Items[0]
				}
				bytes, _ := strconv.Atoi(last.Text)
				return bytes
			}

			data := copies * elements * width
			exact := usage("MEMORY USAGE key SAMPLES 0")
			if exact < data || exact > data*3/2 {
				t.Errorf("%s: %d bytes of data take %d", add, data, exact)
			}
			estimate := usage("MEMORY USAGE key")
			if estimate < exact*9/10 || estimate > exact*11/10 {
				t.Errorf("%s: the estimate of %d bytes is %d", add, exact, estimate)
			}
			if got := usage("MULTI;MEMORY USAGE key;MSET a 1 b 1 c 1 d 1;EXEC"); got != estimate {
				t.Errorf("%s: the estimate is %d, and %d in a transaction across partitions", add, estimate, got)
			}
		}
	})
}
