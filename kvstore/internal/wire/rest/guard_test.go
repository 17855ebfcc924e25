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

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

const mib = 1 << 20

// newController returns a controller with one turn. Its fast lane has 4.5 MiB, and its slow lane twice that.
func newController(inputBytes int) *admission.Controller {
	return admission.New(admission.Config{Limits: new(limits.ForData(4 * mib)), InputBytes: inputBytes})
}

func guard(controller *admission.Controller, handle http.HandlerFunc) http.Handler {
	return rest.NewRouter(rest.Guard(controller, nil, []rest.Route{{Path: "/v1/x", Methods: []rest.Method{rest.Put(handle)}}})...)
}

func roomFor(handle http.HandlerFunc) http.Handler { return guard(newController(0), handle) }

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

// Two bodies fit into the fast lane, and a third overdraws it.
func TestLargeBodiesWaitForSpace(t *testing.T) {
	const wantAtOnce = 3
	for _, chunked := range []bool{false, true} {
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
			controller := newController(2 * mib)
			h := guard(controller, handle)
			var clients sync.WaitGroup
			for range 20 {
				clients.Go(func() { put(h, httptest.NewRecorder(), mib, chunked, func() {}) })
			}
			synctest.Wait()
			if got := read.Load(); got == 0 || got > 2+4+1 { // in the quota, the fast lane and its overdraft
				t.Errorf("chunked %t: %d bodies are in memory", chunked, got)
			}
			close(answer)
			clients.Wait()
			if controller.Input.Used() != 0 {
				t.Errorf("%d bytes of the quota stay used", controller.Input.Used())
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

func TestASlowBodyDelaysNoOtherAndHasAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := roomFor(readValue)
		slow, other := httptest.NewRecorder(), httptest.NewRecorder()
		var clients sync.WaitGroup
		clients.Go(func() { put(h, slow, 4*mib, false, func() { <-time.After(9 * time.Second) }) })
		<-time.After(time.Minute)
		began := time.Now()
		put(h, other, 2*mib, false, func() {})
		waited := time.Since(began)
		clients.Wait()
		if slow.Code != api.CodeTimeout.Status() || other.Code != http.StatusNoContent || waited > 0 {
			t.Errorf("the statuses are %d and %d, after a wait of %v", slow.Code, other.Code, waited)
		}
	})
}

func TestABodyWaitsForMemoryOnlyForSomeTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan struct{})
		h := roomFor(func(w http.ResponseWriter, r *http.Request) {
			if _, err := rest.ReadValue(w, r); err != nil {
				rest.Fail(w, err)
				return
			}
			<-answer
		})
		var clients sync.WaitGroup
		for range 2 {
			clients.Go(func() { put(h, httptest.NewRecorder(), 4*mib, false, func() {}) })
		}
		synctest.Wait()
		waiting := httptest.NewRecorder()
		put(h, waiting, 2*mib, false, func() {})
		close(answer)
		clients.Wait()
		if waiting.Code != api.CodeUnavailable.Status() {
			t.Errorf("the status is %d", waiting.Code)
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

// The first two answers fit into the fast lane, and the third overdraws it.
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
