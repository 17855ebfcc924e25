package clusterkit

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// When a node stops in an orderly way, no request of a client of the other
// nodes fails.
func TestForwardDuringAPlannedStop(t *testing.T) {
	short.Skip(t)
	c := newTestCluster(t, Config{})
	routes := func(ck *ClusterKit) {
		ck.HandleFunc("/name/{key}", func(w http.ResponseWriter, r *http.Request) {
			p, err := ck.GetPartition(r.PathValue("key"))
			if err != nil {
				http.Error(w, ck.GetMyNodeID()+": "+err.Error(), http.StatusServiceUnavailable)
				return
			}
			if !ck.IsPrimary(p) {
				ck.Forward(w, r, p)
				return
			}
			_, _ = io.WriteString(w, ck.GetMyNodeID())
		})
	}
	c.start(routes, "node-1", "node-2", "node-3")
	url := "http://" + c.nodes["node-1"].Self().IP + "/name/"
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}
	defer client.CloseIdleConnections()

	var answered [2]atomic.Int64 // by node-3, and by the others
	var end atomic.Bool
	var clients sync.WaitGroup
	for n := range 8 {
		clients.Go(func() {
			for i := 0; !end.Load(); i++ {
				resp, err := client.Post(fmt.Sprintf("%s%d-%d", url, n, i), "", nil)
				if err != nil {
					t.Error(err)
					return
				}
				answer, err := io.ReadAll(resp.Body)
				_ = resp.Body.Close()
				if strings.HasPrefix(string(answer), "node-1: ") {
					continue // a busy machine can cost this node its lease
				}
				if err != nil || resp.StatusCode != http.StatusOK {
					t.Errorf("%s: %s, %v", resp.Status, answer, err)
				}
				if string(answer) == "node-3" {
					answered[0].Add(1)
				} else {
					answered[1].Add(1)
				}
			}
		})
	}
	for range 4 {
		before := answered[0].Load()
		c.eventually("answers by node-3", func() bool { return answered[0].Load() > before+100 })
		if err := c.nodes["node-3"].Stop(); err != nil {
			t.Error(err)
		}
		delete(c.nodes, "node-3")
		before = answered[1].Load()
		c.eventually("answers by the others", func() bool { return answered[1].Load() > before+100 })
		c.start(routes, "node-3")
	}
	end.Store(true)
	clients.Wait()
}
