package session

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A node that accepts a request and never answers does not use up the time of the command.
func TestAdministrationLeavesHungNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := roundTrip(func(r *http.Request) (*http.Response, error) {
			if r.URL.Host == "hung:1" {
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
		})
		a := &Admin{Endpoints: []string{"hung:1", "ready:1"}, http: &http.Client{Transport: nodes}, scheme: "http", ShouldRetry: func(client.Retry) bool { return true }}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second) // the default of --timeout
		defer cancel()
		if _, err := a.Call(ctx, http.MethodPost, "/moves/pause", nil, nil); err != nil {
			t.Error(err)
		}
	})
}
