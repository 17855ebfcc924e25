package resp

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// contextStore reports the state of each request's context.
type contextStore struct {
	Store
	errs chan error
}

func (s contextStore) Do(caller *route.Caller, _ message.Request) ([]message.Reply, error) {
	s.errs <- caller.Context.Err()
	return nil, net.ErrClosed
}

func TestAQueuedWriteIsDroppedOnlyIfItsClientGaveUp(t *testing.T) {
	for _, tc := range []struct {
		name            string
		timeout         time.Duration
		closes, dropped bool
	}{
		{"closed after the timeout", time.Nanosecond, true, true},
		{"closed before the timeout", time.Hour, true, false},
		{"still connected", time.Nanosecond, false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			errs := make(chan error, 1)
			queued := make(chan struct{})
			admitted := make(chan struct{})
			server, addr := serve(t, polledConns, newStore(), func(o *Options) {
				o.Store = contextStore{o.Store, errs}
				o.Timeout = tc.timeout
				o.AdmitWrites = func(_ context.Context, waiting *task.Task, _ ...message.Request) *admission.Slot {
					waiting.Leave()
					defer waiting.Return()
					close(queued)
					<-admitted
					return nil
				}
			})
			c := dial(t, addr)
			c.send("SET k " + strings.Repeat("v", admission.Heavy))
			<-queued
			if tc.closes {
				c.conn.Close()
				await.True(t, "the server sees the close", func() bool { return hasClosedClient(server, time.Time{}) })
				if hasClosedClient(server, time.Now()) {
					t.Error("the close also counts for a later time, so a long wait would drop the write")
				}
			}
			close(admitted)
			if err := <-errs; (err != nil) != tc.dropped {
				t.Errorf("the context of the write has the error %v", err)
			}
		})
	}
}

func hasClosedClient(server *Server, after time.Time) bool {
	server.mu.Lock()
	defer server.mu.Unlock()
	for c := range server.clients {
		if task.PeerClosedAfter(c.conn.raw, after) {
			return true
		}
	}
	return false
}
