package main

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestAJobReturnsAfterItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Open: open})
		must(put.Call(t.Context(), "mail", "hello"))
		taken := must(take.Call(t.Context(), "mail", "10m"))

		c.Kill(c.WaitPrimary("object/queue/mail"))
		c.Advance(9 * time.Minute)
		expectReady(t, 0)
		c.Advance(time.Minute)
		expectReady(t, 1)

		if must(done.Call(t.Context(), "mail", taken.Ticket)) {
			t.Error("the ticket is still valid")
		}
	})
}

func TestAJobThatIsDoneNeverReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1, Open: open})
		must(put.Call(t.Context(), "mail", "hello"))
		taken := must(take.Call(t.Context(), "mail", "10m"))
		must(done.Call(t.Context(), "mail", taken.Ticket))
		for item, err := range c.Client().Scan(t.Context(), api.TimerPrefix, client.ScanOptions{}) {
			t.Errorf("the timer %s is left, %v", item.Key, err)
		}

		c.Advance(24 * time.Hour)
		expectReady(t, 0)
	})
}

func TestARequestCountsOnceOnAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Open: open})
		ready := postToAll[int](t, c, "put", url.Values{"body": {"hello"}, "request": {rand.Text()}})
		taken := postToAll[lease](t, c, "take", url.Values{"timeout": {"10m"}, "request": {rand.Text()}})
		if ready != 1 || taken.Body != "hello" {
			t.Errorf("%d jobs were ready, and %+v was taken", ready, taken)
		}

		c.Advance(9 * time.Minute)
		if !postToAll[bool](t, c, "done", url.Values{"ticket": {taken.Ticket}, "request": {rand.Text()}}) {
			t.Error("the job was not done in time")
		}
		expectReady(t, 0)
	})
}

// postToAll sends the same request to each node, and returns the last answer.
func postToAll[R any](t *testing.T, c *kvtest.Cluster, method string, form url.Values) (answer R) {
	t.Helper()
	for _, node := range c.IDs() {
		resp, err := c.HTTPClient().PostForm("http://"+node+":8080/queues/mail/"+method, form)
		if err != nil {
			t.Fatal(err)
		}
		err = json.NewDecoder(resp.Body).Decode(&answer)
		resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s answers %s with %s, %v", node, method, resp.Status, err)
		}
	}
	return answer
}

func expectReady(t *testing.T, want int) {
	t.Helper()
	if q := must(queues.Get(t.Context(), "mail")); len(q.Ready) != want {
		t.Errorf("%d jobs are ready, want %d", len(q.Ready), want)
	}
}

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}
