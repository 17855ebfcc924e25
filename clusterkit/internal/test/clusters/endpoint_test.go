package clusters_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func TestEndpointActsAlikeOnThisNodeAndOnAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var greet *clusterkit.Endpoint[string, string]
		var ping *clusterkit.Endpoint[struct{}, struct{}]
		var calls atomic.Int32
		prepare := func(ck *clusterkit.ClusterKit) {
			g := clusterkit.NewEndpoint(ck, "greet", func(ctx context.Context, name string) (string, error) {
				calls.Add(1)
				switch name {
				case "":
					return "", errors.New("the name is empty")
				case "slow":
					<-ctx.Done()
					return "", ctx.Err()
				}
				return ck.GetMyNodeID() + " greets " + name, nil
			})
			p := clusterkit.NewEndpoint(ck, "ping", func(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil })
			if ck.GetMyNodeID() == "node-1" {
				greet, ping = g, p
			}
		}
		withToken := func(o *clusterkit.Options) {
			o.Token = "a secret that only the nodes know"
			o.Insecure = true
		}
		c := clustertest.New(t, clustertest.Config{Nodes: 2, Prepare: prepare, Options: withToken})
		tooLarge := strings.Repeat("x", 32<<20)
		for _, id := range c.IDs() {
			node := c.Node(id).Self()
			if got, err := greet.Call(t.Context(), &node, "\xffann"); got != id+" greets \xffann" {
				t.Errorf("%s answers %q: %v", id, got, err)
			}
			if _, err := ping.Call(t.Context(), &node, struct{}{}); err != nil {
				t.Errorf("a call without content: %v", err)
			}
			for name, want := range map[string]string{"": "the name is empty", tooLarge: "send it in parts", "slow": "deadline"} {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				_, err := greet.Call(ctx, &node, name)
				cancel()
				if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), id) {
					t.Errorf("%s answers %.10q with %v, want %q", id, name, err, want)
				}
			}
		}
		if _, err := greet.Call(t.Context(), nil, "ann"); err == nil {
			t.Error("a call without a node has succeeded")
		}

		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+c.Node("node-2").Self().IP+"/clusterkit/endpoints/greet", nil)
		if err != nil {
			t.Fatal(err)
		}
		response, err := c.HTTPClient().Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		if response.StatusCode != http.StatusForbidden {
			t.Errorf("a client without the token gets %s", response.Status)
		}
		if calls.Load() != 6 {
			t.Errorf("the function has run %d times, want 6", calls.Load())
		}
	})
}
