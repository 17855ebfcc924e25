package blocking_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// idleWorker returns a client whose last pop from the keys has timed out.
func (w world) idleWorker(id, keys string) *redis.Client {
	w.t.Helper()
	c := w.client(id)
	if got := w.do(c, "BLPOP "+keys+" 0.01"); got != "nil" {
		w.t.Fatalf("the keys are not empty: %s", got)
	}
	return c
}

// blockOn is like block for a client.
func (w world) blockOn(c *redis.Client, command string) <-chan string {
	w.t.Helper()
	answer := make(chan string, 1)
	go func() { answer <- w.do(c, command) }()
	w.wantWaiting(answer, 20*time.Millisecond)
	return answer
}

func TestAPopThatRepeatsAnEmptyOneActsLikeAnyOther(t *testing.T) {
	inWorld(t, func(w world) {
		urgent, usual := w.keyOn("node-1", "urgent"), w.keyOn("node-3", "usual")
		keys := urgent + " " + usual
		w.Disk("node-1").SetDelay(time.Millisecond) // a wait that has timed out ends before the next commit

		worker := w.idleWorker("node-2", keys)
		w.want("node-1", "RPUSH "+usual+" second", "1")
		w.want("node-1", "RPUSH "+urgent+" first", "1")
		for _, want := range []string{"[" + urgent + " first]", "[" + usual + " second]"} {
			if got := w.do(worker, "BLPOP "+keys+" 1"); got != want {
				w.t.Errorf("got %s, want %s", got, want)
			}
		}

		worker = w.idleWorker("node-2", keys)
		w.want("node-1", "SET "+usual+" text", "OK")
		if got := w.do(worker, "BLPOP "+keys+" 1"); got != "WRONGTYPE" {
			w.t.Errorf("a pop from a string got %s", got)
		}
	})
}

func TestIdleWorkersGetJobsAtOnceAndInTheirOrder(t *testing.T) {
	inWorld(t, func(w world) {
		key := w.keyOn("node-1", "jobs")
		w.Disk("node-1").SetDelay(time.Millisecond) // the deferred calls arrive during the commit of the first pop
		var workers []*redis.Client
		for _, id := range []string{"node-2", "node-2", "node-3", "node-2", "node-1", "node-3"} {
			workers = append(workers, w.idleWorker(id, key))
		}
		var answers []<-chan string
		for _, worker := range workers {
			answers = append(answers, w.blockOn(worker, "BLPOP "+key+" 2"))
		}
		w.want("node-1", "RPUSH "+key+" 0 1 2 3 4 5", "6")
		for i, answer := range answers {
			w.wantAnswer(answer, fmt.Sprintf("[%s %d]", key, i), 2*atOnce)
		}
	})
}

func TestAPopThatHasTimedOutDelaysNoOther(t *testing.T) {
	inWorld(t, func(w world) {
		key := w.keyOn("node-1", "jobs")
		short := w.block("node-2", "BLPOP "+key+" 0.1")
		ofOtherNode := w.block("node-3", "BLPOP "+key+" 0")
		ofSameNode := w.block("node-2", "BLPOP "+key+" 0")
		w.wantAnswer(short, "nil", 100*time.Millisecond)
		w.want("node-1", "RPUSH "+key+" first second", "2")
		w.wantAnswer(ofOtherNode, "["+key+" first]", atOnce)
		w.wantAnswer(ofSameNode, "["+key+" second]", atOnce)
	})
}

func TestTheTimeoutsOfIdleWorkersEndTogetherAndNeverEarly(t *testing.T) {
	inWorld(t, func(w world) {
		key := w.keyOn("node-1", "jobs")
		var mu sync.Mutex
		ends := map[time.Time]bool{}
		var workers sync.WaitGroup
		for range 20 {
			worker := w.idleWorker("node-1", key) // this takes 10 ms, so each begins at another time
			workers.Go(func() {
				began := time.Now()
				got := w.do(worker, "BLPOP "+key+" 1")
				if took := time.Since(began); got != "nil" || took < time.Second || took > 1100*time.Millisecond {
					w.t.Errorf("got %s after %v", got, took)
				}
				mu.Lock()
				defer mu.Unlock()
				ends[time.Now()] = true
			})
		}
		workers.Wait()
		if len(ends) > 3 {
			w.t.Errorf("the timeouts have ended at %d different times", len(ends))
		}
	})
}
