package main

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestAValueSurvivesItsPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Open: open})
		primary := c.WaitPrimary("embedded/greeting")
		send(t, c, http.MethodPut, primary, "hello")

		c.Kill(primary)

		next := c.WaitPrimary("embedded/greeting")
		if got := send(t, c, http.MethodGet, next, ""); got != "hello" {
			t.Errorf("%s answers %q", next, got)
		}
	})
}

// send makes a request for the greeting, and returns the body of the response.
func send(t *testing.T, c *kvtest.Cluster, method, node, body string) string {
	t.Helper()
	req, err := http.NewRequest(method, "http://"+node+":8080/embedded/greeting", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := c.HTTPClient().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s answers %s: %s, %v", node, resp.Status, answer, err)
	}
	return string(answer)
}
