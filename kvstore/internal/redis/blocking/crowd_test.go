package blocking_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// limitDescriptors lowers the limit of the process until the test ends.
func limitDescriptors(t *testing.T, limit uint64) {
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: limit, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before) }) // it has worked before
}

// status returns the status of an HTTP request, or its error.
func (w world) status(method, id, path string) string {
	request, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+kvtest.HTTPAddr(id)+path, http.NoBody)
	if err != nil {
		return err.Error()
	}
	client := http.Client{Transport: &http.Transport{DialContext: w.Dial, DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	return response.Status
}

func TestWaitersTakeNoConnectionFromProbesOrOtherClients(t *testing.T) {
	limitDescriptors(t, 512) // a port has 64 connections
	const perNode = 70
	inWorld(t, func(w world) {
		w.status(http.MethodPost, "node-1", "/v1/locks/leader?ttl=1h")
		var answers []<-chan string
		var locking sync.WaitGroup
		for range perNode {
			for _, id := range w.IDs() {
				answers = append(answers, w.start(id, "BLPOP jobs 0"))
				locking.Go(func() {
					if got := w.status(http.MethodPost, id, "/v1/locks/leader?wait=1s"); got != "412 Precondition Failed" {
						w.t.Errorf("a waiter for the lock got %s", got)
					}
				})
			}
			w.wantWaiting(answers[len(answers)-1], 5*time.Millisecond)
		}

		for _, id := range w.IDs() {
			if got := w.status(http.MethodGet, id, "/livez"); got != "200 OK" {
				w.t.Errorf("the probe of %s got %s", id, got)
			}
			if got := w.status(http.MethodPost, id, "/v1/locks/free-"+id); got != "200 OK" {
				w.t.Errorf("a request for a free lock on %s got %s", id, got)
			}
			w.want(id, "SET key value", "OK")
		}
		w.want("node-1", "RPUSH jobs"+strings.Repeat(" job", len(answers)), fmt.Sprint(len(answers)))
		for _, answer := range answers {
			w.wantAnswer(answer, "[jobs job]", 10*time.Second)
		}
		locking.Wait()
	})
}

func TestAFullNodeServesCommandsThatNeedNotWait(t *testing.T) {
	limitDescriptors(t, 256) // a node has 96 waiters
	inWorld(t, func(w world) {
		var answers []<-chan string
		for range 96 {
			answers = append(answers, w.start("node-1", "BLPOP idle 0"))
			w.wantWaiting(answers[len(answers)-1], 5*time.Millisecond)
		}
		w.want("node-1", "RPUSH jobs job", "1")
		w.want("node-1", "BLPOP other jobs 1", "[jobs job]")
		w.want("node-1", "XADD events 1-1 a b", "1-1")
		w.want("node-1", "XREAD BLOCK 0 STREAMS events 0", "[[events [[1-1 [a b]]]]]")
		w.want("node-1", "BLPOP jobs 1", "LIMIT")
		w.want("node-1", "RPUSH idle"+strings.Repeat(" job", len(answers)), fmt.Sprint(len(answers)))
		for _, answer := range answers {
			w.wantAnswer(answer, "[idle job]", 10*time.Second)
		}
	})
}
