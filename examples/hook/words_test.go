package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func request(c *clustertest.Cluster, method string, word int) (status int, answer string) {
	req, _ := http.NewRequestWithContext(context.Background(), method, fmt.Sprint("http://node-1:8080/words/", word), http.NoBody)
	resp, err := c.HTTPClient().Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body) // a part matches no expectation
	return resp.StatusCode, string(body)
}

// Every process is replaced, so only the hook can have kept the words.
func TestWordsOutliveAllProcesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 20
		c := clustertest.New(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: 4},
			Options: func(o *clusterkit.Options) { o.VolatileStore = true },
			Prepare: serveWords,
		})
		c.WaitHealthy()
		for word := range count {
			if status, answer := request(c, http.MethodPut, word); status != http.StatusOK {
				t.Fatal(answer)
			}
		}
		for _, id := range c.IDs() {
			c.Kill(id)
			c.Restart(id)
			c.WaitReady()
			c.WaitHealthy()
		}
		for word := range count + 1 {
			if _, got := request(c, http.MethodGet, word); got != fmt.Sprintln(word < count) {
				t.Errorf("the answer for %d is %q", word, got)
			}
		}
	})
}
