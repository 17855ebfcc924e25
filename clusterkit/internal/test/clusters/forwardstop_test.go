package clusters_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// When a node stops in an orderly way, no request of a client of the other
// nodes fails.
func TestForwardDuringAPlannedStop(t *testing.T) {
	need.Time(t)
	config := fewPartitions()
	config.Prepare = func(ck *clusterkit.ClusterKit) {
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
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		url := "http://" + c.Node("node-1").Self().IP + "/name/"
		client := http.Client{Transport: &http.Transport{DialContext: c.Dial, MaxIdleConnsPerHost: 8}}
		defer client.CloseIdleConnections()

		var answered [2]atomic.Int64 // by node-3, and by the others
		var end atomic.Bool
		// pause is the longest time between two requests of a client.
		var pause atomic.Int64
		pause.Store(int64(10 * time.Millisecond))
		var clients sync.WaitGroup
		for n := range 8 {
			clients.Go(func() {
				for i := 0; !end.Load(); i++ {
					<-time.After(rand.N(time.Duration(pause.Load())))
					resp, err := client.Post(fmt.Sprintf("%s%d-%d", url, n, i), "", nil)
					if err != nil {
						t.Error(err)
						return
					}
					answer, err := io.ReadAll(resp.Body)
					_ = resp.Body.Close()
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
		// With delays, requests are in flight at each step of the stop.
		for _, id := range []string{"node-2", "node-3"} {
			c.SetDelay("node-1", id, 2*time.Millisecond)
			c.SetDelay(id, "node-1", 2*time.Millisecond)
		}
		for range 4 {
			before := answered[0].Load()
			c.Eventually("answers by node-3", func() bool { return answered[0].Load() > before+20 })
			c.Stop("node-3")
			before = answered[1].Load()
			c.Eventually("answers by the others", func() bool { return answered[1].Load() > before+20 })
			pause.Store(int64(time.Second)) // the return takes seconds
			c.Restart("node-3")
			c.WaitHealthy()
			pause.Store(int64(10 * time.Millisecond))
		}
		end.Store(true)
		clients.Wait()
	})
}
