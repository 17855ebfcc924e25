package session

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// A node that accepts a request and never answers does not use up the time of the command.
func TestAdministrationLeavesHungNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := memnet.ForTest(t).Attach("node")
		hung, err := host.Listen("tcp", "node:1")
		if err != nil {
			t.Fatal(err)
		}
		ready, err := host.Listen("tcp", "node:2")
		if err != nil {
			t.Fatal(err)
		}
		accept := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }
		go func() { _ = http.Serve(ready, http.HandlerFunc(accept)) }() // it ends with the network

		k := New(func(string) string { return "" }, host.DialContext, nil, io.Discard, io.Discard)
		k.Endpoints = []string{hung.Addr().String(), ready.Addr().String()}
		k.Timeout = DefaultTimeout
		err = k.WithAdmin(t.Context(), func(ctx context.Context, a *Admin) error {
			_, err := a.Call(ctx, http.MethodPost, "/moves/pause", nil, nil)
			return err
		})
		if err != nil {
			t.Error(err)
		}
	})
}
