package kvstore_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// A copy for each subscriber would not fit into the memory for clients. The subscribers read one after
// the other, so the node waits for nearly all of them at once.
func TestALargeMessageReachesAllSubscribers(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		subscriptions := []struct{ command, push string }{
			{"SUBSCRIBE news", "[message news %s]"},
			{"PSUBSCRIBE n*", "[pmessage n* news %s]"},
			{"SSUBSCRIBE news", "[smessage news %s]"},
			{"HELLO 3;SUBSCRIBE news", "[message news %s]"},
		}
		var subscribers []*rawredis.Conn
		for i := range 400 {
			s := w.RawRedis()
			s.Send(subscriptions[i%len(subscriptions)].command)
			s.Drain()
			subscribers = append(subscribers, s)
		}
		payload := strings.Repeat("0123456789", 100_000)
		w.RawRedis().Want(fmt.Sprintf("PUBLISH news %s;SPUBLISH news %[1]s", payload), "300 100")
		<-time.After(100 * time.Millisecond) // no write is still within its patience
		if queued := w.Metric("kvstore_pubsub_queued_bytes"); queued < 2e6 || queued > 3e6 {
			t.Errorf("two messages of 1 MB count %v bytes while they are sent", queued)
		}
		for i, s := range subscribers {
			if got := rawredis.Brief([]rawredis.Value{s.ReadPush()}); got != fmt.Sprintf(subscriptions[i%len(subscriptions)].push, payload) {
				t.Fatalf("subscriber %d got %d bytes: %.50q", i, len(got), got)
			}
		}
	})
}

// The lengths put the end of a message on each side of the end of a piece.
func TestMessagesInPiecesArriveWholeWithTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()))
		token, err := w.Users().Put(t.Context(), api.User{Name: "app", Role: api.RoleReadWrite})
		must(t, err)
		publisher := rawredis.NewConn(t, w.DialTLS(w.RedisAddr))
		publisher.Want("AUTH "+token, "OK")
		subscriber := rawredis.NewConn(t, w.DialTLS(w.RedisAddr))
		subscriber.Want("AUTH "+token+";SUBSCRIBE news", "OK [subscribe news 1]")

		lengths := []int{1, 500_000}
		for length := 8140; length < 8200; length++ {
			lengths = append(lengths, length)
		}
		payloads := strings.Repeat("0123456789", 50_000)
		for _, length := range lengths {
			publisher.Want("PUBLISH news "+payloads[:length], "1")
			subscriber.WantNext("[message news " + payloads[:length] + "]")
		}
	})
}
