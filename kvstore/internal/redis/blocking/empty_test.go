package blocking_test

import (
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// start sends a command, which may or may not wait.
func (w world) start(id, command string) <-chan string {
	answer := make(chan string, 1)
	c := w.client(id)
	go func() { answer <- w.do(c, command) }()
	return answer
}

func TestAPopPassesATurnThatIsStuckInsteadOfAnsweringNil(t *testing.T) {
	inWorld(t, func(w world) {
		cases := []struct{ stuck, adds, pops, want string }{
			{"BRPOP %k 0", "LPUSH %k job", "BRPOP %k 0.2", "[%k job]"},
			{"BRPOP %k 0", "LPUSH %k job", "BLPOP absent %k 0.001", "[%k job]"},
			{"BLPOP %k 0", "LPUSH %k job", "BLMOVE %k done LEFT LEFT 0.01", "job"},
			{"BLPOP %k 0", "LPUSH %k job", "BRPOPLPUSH %k done 0.01", "job"},
			{"BLPOP %k 0", "LPUSH %k job", "BLMPOP 0.01 2 absent %k LEFT", "[%k [job]]"},
			{"BZPOPMAX %k 0", "ZADD %k 1 job", "BZPOPMIN %k 0.01", "[%k job 1]"},
			{"BZPOPMIN %k 0", "ZADD %k 1 job", "BZMPOP 0.01 1 %k MAX", "[%k [[job 1]]]"},
		}
		var keys []string
		for i, tc := range cases {
			keys = append(keys, w.keyOn("node-1", string(rune('a'+i))))
			w.block("node-3", strings.ReplaceAll(tc.stuck, "%k", keys[i]))
		}
		w.Pause("node-3")
		w.WaitFor("the end of its session", func(m *clusterkit.Map) bool { return !m.Node("node-3").Alive }, "node-1", "node-2")
		for i, tc := range cases {
			named := strings.NewReplacer("%k", keys[i]).Replace
			w.want("node-1", named(tc.adds), "1")
			w.want("node-2", named(tc.pops), named(tc.want))
		}
	})
}

func TestATimeoutWithoutAPrimaryIsAnErrorUnlessTheKeysWereEmpty(t *testing.T) {
	inWorld(t, func(w world) {
		local, list, stream := w.keyOn("node-2", "local"), w.keyOn("node-1", "list"), w.keyOn("node-1", "stream")
		worker := w.client("node-2")
		w.do(worker, "BRPOP "+list+" 0.01")
		wasEmpty := w.block("node-2", "BRPOP "+w.keyOn("node-1", "empty")+" 1")
		w.want("node-1", "RPUSH "+list+" job", "1")
		w.want("node-1", "XADD "+stream+" 1-1 f v", "1-1")

		w.Isolate("node-2")
		w.wantAnswer(wasEmpty, "nil", time.Second)
		<-time.After(2 * time.Second) // until then, a pop might have reached the primary, and its node would wait for the outcome
		answers := []<-chan string{
			w.start("node-2", "BRPOP "+list+" 0.1"),
			w.start("node-2", "BRPOP "+local+" "+list+" 0.1"),
			w.start("node-2", "XREAD BLOCK 100 STREAMS "+stream+" 0"),
		}
		if got := w.do(worker, "BRPOP "+list+" 0.1"); got != "CLUSTERDOWN" {
			w.t.Errorf("a pop that repeats an empty one got %s", got)
		}
		for _, answer := range answers {
			w.wantAnswer(answer, "CLUSTERDOWN", 20*time.Second)
		}
	})
}
