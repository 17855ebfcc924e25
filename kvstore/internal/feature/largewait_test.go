package feature

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

func TestAWaitForALargeRequestEndsWithItsLimitOrAContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		limited := NewLargeWait(time.Second)
		unlimited := NewLargeWait(UntilCanceled, t.Context(), ctx)
		if !limited.ShouldRetry(txn.ErrBehindLarge) || limited.ShouldRetry(api.ErrUnavailable) || limited.ShouldRetry(nil) {
			t.Error("want a retry behind a large request, and only then")
		}
		<-time.After(time.Second)
		if limited.ShouldRetry(txn.ErrBehindLarge) || unlimited.Ended() {
			t.Error("want only the limited wait to end after a second")
		}
		cancel()
		if !unlimited.Ended() {
			t.Error("the wait outlasts its second context")
		}
	})
}
