package blocking_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// world is a cluster with clients that never repeat a command, and never time out.
type world struct {
	*kvtest.Cluster
	t *testing.T
}

func inWorld(t *testing.T, test func(w world)) {
	synctest.Test(t, func(t *testing.T) {
		test(world{kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 8}}), t})
	})
}

func (w world) client(id string) *redis.Client {
	return w.RedisWith(redis.Options{Addr: kvtest.RedisAddr(id), Protocol: 2, ReadTimeout: -1, MaxRetries: -1})
}

// do returns the answer to a command as text.
func (w world) do(c *redis.Client, command string) string {
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	value, err := c.Do(w.t.Context(), args...).Result()
	switch {
	case errors.Is(err, redis.Nil):
		return "nil"
	case err != nil:
		return strings.Fields(err.Error())[0]
	default:
		return fmt.Sprint(value)
	}
}

func (w world) want(id, command, want string) {
	w.t.Helper()
	if got := w.do(w.client(id), command); got != want {
		w.t.Errorf("%s: got %s, want %s", command, got, want)
	}
}

// block sends a command, and returns when it waits.
func (w world) block(id, command string) <-chan string {
	w.t.Helper()
	answer := make(chan string, 1)
	c := w.client(id)
	go func() { answer <- w.do(c, command) }()
	w.wantWaiting(answer, 20*time.Millisecond)
	return answer
}

func (w world) wantWaiting(answer <-chan string, d time.Duration) {
	w.t.Helper()
	select {
	case got := <-answer:
		w.t.Fatalf("the command has not waited, and got %s", got)
	case <-time.After(d):
	}
}

func (w world) wantAnswer(answer <-chan string, want string, within time.Duration) {
	w.t.Helper()
	select {
	case got := <-answer:
		if got != want {
			w.t.Errorf("got %s, want %s", got, want)
		}
	case <-time.After(within):
		w.t.Fatalf("no answer within %v, want %s", within, want)
	}
}

// keyOn returns a key whose primary is a node.
func (w world) keyOn(id, prefix string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, i); w.WaitPrimary(key) == id {
			return key
		}
	}
}

// atOnce is less than any timer of the package. Nothing polls if an answer comes within it.
const atOnce = 15 * time.Millisecond

func TestEachCommandWaitsForItsElement(t *testing.T) {
	inWorld(t, func(w world) {
		a, b, c := w.keyOn("node-1", "a"), w.keyOn("node-2", "b"), w.keyOn("node-3", "c")
		named := strings.NewReplacer("%a", a, "%b", b, "%c", c).Replace
		for _, tc := range []struct{ waits, adds, want string }{
			{"BLPOP %a %b %c %b 0", "RPUSH %b 1 2", "[%b 1]"},
			{"BRPOP %a %b %c 0", "RPUSH %a 1 2", "[%a 2]"},
			{"BLMOVE %b %c LEFT RIGHT 0", "RPUSH %b 1 2", "1"},
			{"BRPOPLPUSH %c %a 0", "RPUSH %c 1 2", "2"},
			{"BLMPOP 0 2 %a %c RIGHT COUNT 2", "RPUSH %c 1 2 3", "[%c [3 2]]"},
			{"BZPOPMIN %b %c 0", "ZADD %c 2 x 1 y", "[%c y 1]"},
			{"BZPOPMAX %b %c 0", "ZADD %b 2 x 1 y", "[%b x 2]"},
			{"BZMPOP 0 2 %a %b MIN", "ZADD %b 2 x 1 y", "[%b [[y 1]]]"},
			{"BLPOP %b 0", "EVAL redis.call('rpush',KEYS[2],'s') 2 %c %b", "[%b s]"},
			{"XREAD BLOCK 0 STREAMS %b %c $ $", "XADD %c 5-1 f v", "[[%c [[5-1 [f v]]]]]"},
		} {
			answer := w.block("node-1", named(tc.waits))
			w.wantWaiting(answer, 45*time.Second*time.Duration(strings.Count(tc.waits, "XREAD")))
			w.do(w.client("node-2"), named(tc.adds))
			w.wantAnswer(answer, named(tc.want), atOnce)
			w.do(w.client("node-2"), named("DEL %a %b %c"))
		}

		w.want("node-1", named("RPUSH %c late"), "1")
		w.want("node-1", named("RPUSH %b early"), "1")
		w.want("node-1", named("BLPOP %a %b %c 0"), named("[%b early]"))
		w.want("node-1", named("SET %b text"), "OK")
		w.want("node-1", named("BLPOP %a %b %c 0"), "WRONGTYPE")
		w.want("node-1", named("BLMOVE %c %b LEFT LEFT 0"), "WRONGTYPE")
		w.want("node-1", named("BLMOVE %a %b UP LEFT 0"), "ERR")
		w.want("node-1", named("LLEN %c"), "1")

		answer := w.block("node-3", named("BRPOP %a 1.5"))
		w.want("node-1", named("ZADD %a 1 other-type"), "1")
		w.wantWaiting(answer, 1400*time.Millisecond)
		w.wantAnswer(answer, "nil", 100*time.Millisecond)
	})
}

func TestWaitersKeepTheirOrderThroughAFailover(t *testing.T) {
	inWorld(t, func(w world) {
		key := w.keyOn("node-1", "jobs")
		var answers []<-chan string
		for _, id := range []string{"node-1", "node-3", "node-2", "node-3", "node-3", "node-2", "node-2", "node-3"} {
			answers = append(answers, w.block(id, "BLPOP "+key+" 0"))
		}
		w.want("node-2", "RPUSH "+key+" 0 1 2", "3")
		w.want("node-2", "BLPOP "+key+" 0.05", "nil") // the three are for those that wait
		for i, answer := range answers[:3] {
			w.wantAnswer(answer, fmt.Sprintf("[%s %d]", key, i), atOnce)
		}

		w.Kill("node-1")
		w.WaitPrimary(key)
		w.want("node-2", "RPUSH "+key+" 3 4 5 6 7", "5")
		for i, answer := range answers[3:] {
			w.wantAnswer(answer, fmt.Sprintf("[%s %d]", key, 3+i), time.Second)
		}
	})
}

func TestAWaiterFollowsItsKeyToANewNode(t *testing.T) {
	inWorld(t, func(w world) {
		key := w.keyOn("node-1", "jobs")
		answer := w.block("node-2", "BLPOP "+key+" 0")
		own := w.block("node-1", "BLPOP "+key+" 0")
		w.Add("node-4")
		w.WaitHealthy()
		w.Stop("node-1")
		w.wantAnswer(own, "EOF", atOnce)
		w.WaitPrimary(key)
		w.want("node-4", "RPUSH "+key+" job", "1")
		w.wantAnswer(answer, "["+key+" job]", time.Second)
	})
}

func TestAPopWhoseAnswerIsLostIsDeliveredOnce(t *testing.T) {
	inWorld(t, func(w world) {
		key := w.keyOn("node-1", "jobs")
		w.want("node-1", "RPUSH "+key+" first second third", "3")
		w.want("node-2", "BLPOP "+key+" 0", "["+key+" first]")

		// The pop is committed after two delays, and its answer would arrive after three.
		w.SetDelay("node-1", "node-2", 30*time.Millisecond)
		answer := make(chan string, 1)
		go func() { answer <- w.do(w.client("node-2"), "BLPOP "+key+" 1") }()
		w.wantWaiting(answer, 45*time.Millisecond)
		w.want("node-1", "LLEN "+key, "1")
		w.PowerOff("node-1")
		w.wantAnswer(answer, "["+key+" second]", 10*time.Second)
		w.want("node-3", "LRANGE "+key+" 0 -1", "[third]")
	})
}

func TestAWaiterThatIsGoneTakesNothing(t *testing.T) {
	inWorld(t, func(w world) {
		key := w.keyOn("node-1", "jobs")
		conn, err := w.Dial(w.t.Context(), "tcp", kvtest.RedisAddr("node-2"))
		if err != nil {
			w.t.Fatal(err)
		}
		fmt.Fprintf(conn, "BLPOP %s 0\r\nSET after it\r\n", key)
		var dead []<-chan string
		for range 5 {
			dead = append(dead, w.block("node-3", "BLPOP "+key+" 0"))
		}
		last := w.block("node-2", "BLPOP "+key+" 0")
		conn.Close()
		w.Pause("node-3")

		w.want("node-1", "RPUSH "+key+" job", "1")
		w.wantAnswer(last, "["+key+" job]", 2*time.Second)
		w.want("node-1", "EXISTS after", "0")
		w.Resume("node-3")
		w.want("node-1", "RPUSH "+key+" a b c d e", "5")
		var got []string
		for _, answer := range dead {
			got = append(got, strings.TrimPrefix(<-answer, "["+key))
		}
		if slices.Sort(got); strings.Join(got, "") != " a] b] c] d] e]" {
			w.t.Errorf("after the pause, its waiters got %q", got)
		}
	})
}

func TestAWaiterOutlastsTheIdleTimeoutAndKeepsItsPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := world{kvtest.New(t, kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 1}}), t}
		conn, err := w.Dial(t.Context(), "tcp", kvtest.RedisAddr("node-1"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprint(conn, "PING\r\nBLPOP jobs 0\r\n")
		wantInput(t, conn, "+PONG\r\n")
		fmt.Fprint(conn, "LLEN jobs\r\n")
		<-time.After(16 * time.Minute)
		if info := w.do(w.client("node-1"), "INFO clients"); !strings.Contains(info, "blocked_clients:1") {
			t.Errorf("INFO says %s", info)
		}
		w.want("node-1", "RPUSH jobs a b", "2")
		wantInput(t, conn, "*2\r\n$4\r\njobs\r\n$1\r\na\r\n:1\r\n")
	})
}

func wantInput(t *testing.T, conn net.Conn, want string) {
	t.Helper()
	_ = conn.SetReadDeadline(time.Now().Add(time.Second))
	got := make([]byte, len(want))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != want {
		t.Fatalf("got %q, %v, want %q", got, err, want)
	}
}
