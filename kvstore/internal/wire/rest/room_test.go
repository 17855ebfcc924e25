package rest_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

const mib = 1 << 20

// roomFor returns a handler whose room has one turn, and 4.5 MiB of space.
func roomFor(handle http.HandlerFunc) http.Handler {
	room := rest.NewRoom(new(limits.ForData(4*mib)), 1, nil, nil)
	return rest.NewRouter(room.Guard([]rest.Route{{Path: "/v1/x", Methods: []rest.Method{rest.Put(handle)}}})...)
}

func readValue(w http.ResponseWriter, r *http.Request) {
	_, err := rest.ReadValue(w, r)
	rest.RespondEmpty(w, err)
}

// sender is a body without end. It calls before ahead of each read.
type sender struct{ before func() }

func (s sender) Read(p []byte) (int, error) {
	s.before()
	return min(len(p), mib/4), nil
}

// put sends a body of some size. If chunked is set, it does not announce the size.
func put(h http.Handler, w http.ResponseWriter, size int64, chunked bool, beforeRead func()) {
	r := httptest.NewRequest(http.MethodPut, "/v1/x", io.LimitReader(sender{beforeRead}, size))
	if !chunked {
		r.ContentLength = size
	}
	h.ServeHTTP(w, r)
}

func TestLargeBodiesWaitForSpace(t *testing.T) {
	for chunked, wantAtOnce := range map[bool]int32{false: 2, true: 1} {
		synctest.Test(t, func(t *testing.T) {
			var inMemory atomic.Int32
			answer := make(chan struct{})
			h := roomFor(func(w http.ResponseWriter, r *http.Request) {
				if _, err := rest.ReadValue(w, r); err != nil {
					t.Error(err)
				}
				inMemory.Add(1)
				<-answer
			})
			var clients sync.WaitGroup
			for _, size := range []int64{2 * mib, 2 * mib, 2 * mib, 2 * mib, mib} {
				clients.Go(func() { put(h, httptest.NewRecorder(), size, chunked, func() {}) })
			}
			synctest.Wait()
			if got := inMemory.Load(); got != wantAtOnce+1 {
				t.Errorf("chunked %t: %d bodies were read, want %d and the small one", chunked, got, wantAtOnce)
			}
			close(answer)
			clients.Wait()
		})
	}
}

func TestSmallBodiesWaitWhenTheInputQuotaIsUsedUp(t *testing.T) {
	for _, chunked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var read atomic.Int32
			answer := make(chan struct{})
			handle := func(w http.ResponseWriter, r *http.Request) {
				if value, err := rest.ReadValue(w, r); err != nil || len(value) != mib {
					t.Errorf("%d bytes: %v", len(value), err)
				}
				read.Add(1)
				<-answer
			}
			input := memory.NewQuota(2 * mib)
			room := rest.NewRoom(new(limits.ForData(4*mib)), 1, nil, input)
			h := rest.NewRouter(room.Guard([]rest.Route{{Path: "/v1/x", Methods: []rest.Method{rest.Put(handle)}}})...)
			var clients sync.WaitGroup
			for range 20 {
				clients.Go(func() { put(h, httptest.NewRecorder(), mib, chunked, func() {}) })
			}
			synctest.Wait()
			if got := read.Load(); got == 0 || got > 6 {
				t.Errorf("chunked %t: %d bodies are in memory", chunked, got)
			}
			close(answer)
			clients.Wait()
			if input.Used() != 0 {
				t.Errorf("%d bytes of the quota stay used", input.Used())
			}
		})
	}
}

func TestABodyPastTheLimitIsRefusedBeforeItIsRead(t *testing.T) {
	w := httptest.NewRecorder()
	drained := false
	put(roomFor(readValue), w, 10*mib, false, func() {
		drained = true
		if !w.Flushed {
			t.Fatal("the body is read before the answer is sent")
		}
	})
	if w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), "MEMORY_BUDGET") || !drained {
		t.Errorf("%d %s, drained %t", w.Code, w.Body, drained)
	}
}

func TestASlowBodyLosesItsSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := roomFor(readValue)
		slow, waiting, later := httptest.NewRecorder(), httptest.NewRecorder(), httptest.NewRecorder()
		var clients sync.WaitGroup
		clients.Go(func() { put(h, slow, 4*mib, false, func() { <-time.After(9 * time.Second) }) })
		synctest.Wait()
		put(h, waiting, 2*mib, false, func() {})
		put(h, later, 2*mib, false, func() {})
		clients.Wait()
		if slow.Code != api.CodeTimeout.Status() || waiting.Code != api.CodeUnavailable.Status() || later.Code != http.StatusNoContent {
			t.Errorf("the statuses are %d, %d and %d", slow.Code, waiting.Code, later.Code)
		}
	})
}

// slowReader is a client that reads its answer when ready is closed.
type slowReader struct {
	http.ResponseWriter
	ready chan struct{}
}

func (s slowReader) Write(p []byte) (int, error) {
	<-s.ready
	return len(p), nil
}

// The first two answers get space, and pass the turn on. The third keeps it.
func TestUnreadAnswersStopFurtherLargeRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var executed atomic.Int32
		h := roomFor(func(w http.ResponseWriter, r *http.Request) {
			if err := rest.TicketOf(r.Context()).AdmitLarge(); err != nil {
				t.Error(err)
			}
			executed.Add(1)
			w.Write(make([]byte, 2*mib))
		})
		ready := make(chan struct{})
		var clients sync.WaitGroup
		for range 5 {
			clients.Go(func() { put(h, slowReader{httptest.NewRecorder(), ready}, 0, false, func() {}) })
		}
		synctest.Wait()
		if got := executed.Load(); got != 3 {
			t.Errorf("%d answers are in memory, want 3", got)
		}
		close(ready)
		clients.Wait()
	})
}
