package session

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// An operation that may take an hour retries no longer than any other.
func TestLongOperationsStopRetrying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		noEnv := func(string) string { return "" }
		withoutNodes := memnet.New().Attach("127.0.0.1")
		k := New(noEnv, withoutNodes.DialContext, nil, io.Discard, io.Discard)
		k.Endpoints = []string{"127.0.0.1:10000"}
		k.Timeout = 50 * time.Millisecond
		c, err := k.NewClient(time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Verify(t.Context(), "partition-0"); !errors.Is(err, api.ErrUnavailable) {
			t.Error(err)
		}
	})
}
