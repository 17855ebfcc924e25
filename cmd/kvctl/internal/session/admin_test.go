package session

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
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

func TestChangesAreRequestedInBinaryAndAcceptedInJSON(t *testing.T) {
	for contentType, body := range map[string]string{
		kvwire.ChangesType: "\x00CH1\x01\x07\x00\x00\x00\x01\x00",
		"application/json": `{"logs":[{"partition":7,"gone":true}]}`,
	} {
		synctest.Test(t, func(t *testing.T) {
			host := memnet.ForTest(t).Attach("node")
			listener, err := host.Listen("tcp", "node:1")
			if err != nil {
				t.Fatal(err)
			}
			respond := func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Accept") == kvwire.ChangesType {
					w.Header().Set("Content-Type", contentType)
					_, _ = io.WriteString(w, body) // the client reports a failure
				}
			}
			go func() { _ = http.Serve(listener, http.HandlerFunc(respond)) }() // it ends with the network

			k := New(func(string) string { return "" }, host.DialContext, nil, io.Discard, io.Discard)
			k.Endpoints = []string{listener.Addr().String()}
			k.Timeout = DefaultTimeout
			var answer api.ChangesAnswer
			err = k.WithAdmin(t.Context(), func(ctx context.Context, a *Admin) error {
				_, err := a.Call(ctx, http.MethodPost, kvwire.PathChanges, api.ChangesRequest{}, &answer)
				return err
			})
			if err != nil || len(answer.Logs) != 1 || answer.Logs[0].Partition != 7 || !answer.Logs[0].Gone {
				t.Errorf("%s: got %+v, %v", contentType, answer, err)
			}
		})
	}
}
