package client

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// roundTrip is a transport without a network.
type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// An attempt just before the deadline could only turn a certain outcome into an
// unknown one.
func TestNoLateAttemptOfWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 2 * time.Second
		c := newClientWith(t, Config{Endpoints: []string{"node:1"}, Timeout: timeout})
		start, requests := time.Now(), 0
		refuse := func(*http.Request) (*http.Response, error) {
			requests++
			if left := timeout - time.Since(start); left < minWriteTime {
				t.Errorf("request %d was sent %v before the deadline", requests, left)
			}
			body := `{"error":{"code":"unavailable","message":"no"}}`
			return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: io.NopCloser(strings.NewReader(body))}, nil
		}
		c.writes = newRetrier(roundTrip(refuse), 0, c.view.Ring, Config{}.withDefaults())
		if err := c.Delete(t.Context(), "k"); !errors.Is(err, api.ErrUnavailable) || requests < 2 {
			t.Errorf("%v after %d requests", err, requests)
		}
	})
}
