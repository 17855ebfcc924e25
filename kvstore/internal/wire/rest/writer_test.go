package rest_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// connWriter is a response whose body goes to a connection.
type connWriter struct{ net.Conn }

func (connWriter) Header() http.Header { return http.Header{} }

func (connWriter) WriteHeader(int) {}

func TestAStalledReaderLosesItsTurnOnlyIfAnotherRequestWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		written := make(chan error, 2)
		h := roomFor(func(w http.ResponseWriter, r *http.Request) {
			err := rest.TicketOf(r.Context()).AwaitTurn()
			if err == nil {
				_, err = w.Write(make([]byte, 5*mib))
			}
			written <- err
		})
		conn, unread := net.Pipe()
		defer unread.Close()
		go put(h, connWriter{conn}, 0, false, nil)
		<-time.After(12 * time.Second)
		if len(written) > 0 {
			t.Fatalf("the write has ended although no request waits: %v", <-written)
		}

		began := time.Now()
		put(h, httptest.NewRecorder(), 0, false, nil)
		if waited := time.Since(began); waited > 5*time.Second {
			t.Errorf("the second request has waited %v", waited)
		}
		if first, second := <-written, <-written; (first == nil) == (second == nil) {
			t.Errorf("got %v and %v, want one failed write", first, second)
		}
	})
}
