package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const objectCallers = 63 // a third of them in each node

// writeInNodes lets each node of testdata/objectload write, and returns the number of writes.
func writeInNodes(t *testing.T, nodes []*cacheNode, kind string, count int, duration time.Duration) int64 {
	var written atomic.Int64
	var all errgroup.Group
	patient := http.Client{Timeout: 10 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	for i, n := range nodes {
		from, share := 0, count
		if duration == 0 {
			from, share = i*count/3, (i+1)*count/3-i*count/3
		}
		all.Go(func() error {
			resp, err := patient.Get(fmt.Sprintf("http://%s/write/%s?from=%d&count=%d&callers=%d&duration=%d", n.addr, kind, from, share, objectCallers/3, duration))
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			var number int64
			_, err = fmt.Fscan(resp.Body, &number)
			written.Add(number)
			return err
		})
	}
	must(t, "write "+kind, all.Wait())
	return written.Load()
}

func setFromOutside(t *testing.T, c *client.Client, count int, duration time.Duration) int64 {
	var written atomic.Int64
	var all errgroup.Group
	value, end := make([]byte, 256), time.Now().Add(duration)
	for range objectCallers {
		all.Go(func() (err error) {
			for ; err == nil && time.Now().Before(end); written.Add(1) {
				_, err = c.Set(t.Context(), fmt.Sprintf("simple/profile/%08d", rand.N(count)), value)
			}
			return err
		})
	}
	must(t, "set", all.Wait())
	return written.Load()
}

func spread(rounds []float64) string {
	slices.Sort(rounds)
	return fmt.Sprintf("%.2f (%.2f to %.2f)", rounds[len(rounds)/2], rounds[0], rounds[len(rounds)-1])
}

// TestObjectFigures only measures: calls beside SETs in turns, and the memory for a million of each.
//
//suite:objects-bench
func TestObjectFigures(t *testing.T) {
	if !*figures {
		t.Skip("run make objects-bench")
	}
	binary := gobuild.Program(t, testdata+"objectload")
	t.Run("speed", func(t *testing.T) {
		const count, rounds, duration = 100_000, 7, 5 * time.Second
		nodes, store := startCaches(t, binary)
		outside, err := client.New(client.Config{Endpoints: store.addrs})
		must(t, "client", err)
		defer outside.Close()
		writeInNodes(t, nodes, "objects", count, 0)
		writeInNodes(t, nodes, "keys", count, 0)
		var calls, toOutside, toInside []float64
		for range rounds {
			n := float64(writeInNodes(t, nodes, "objects", count, duration))
			calls = append(calls, n/duration.Seconds())
			toOutside = append(toOutside, n/float64(setFromOutside(t, outside, count, duration)))
			toInside = append(toInside, n/float64(writeInNodes(t, nodes, "keys", count, duration)))
		}
		t.Logf("calls/s: %s; to SET/s of a Go client outside: %s; of the nodes' own clients: %s", spread(calls), spread(toOutside), spread(toInside))
	})
	t.Run("memory", func(t *testing.T) {
		resident, own := map[string][]float64{}, map[string][]float64{}
		for _, kind := range slices.Repeat([]string{"objects", "keys"}, 3) {
			nodes, _ := startCaches(t, binary)
			writeInNodes(t, nodes, kind, 1_000_000, 0)
			var all, anonymous float64
			for _, n := range nodes {
				p, err := procfs.NewProc(n.cmd.Process.Pid)
				must(t, "process", err)
				status, err := p.NewStatus()
				must(t, "status", err)
				all, anonymous = all+float64(status.VmRSS)/1e6, anonymous+float64(status.RssAnon)/1e6
				n.end(syscall.SIGKILL)
			}
			resident[kind], own[kind] = append(resident[kind], all), append(own[kind], anonymous)
		}
		for kind := range resident {
			t.Logf("MB of three nodes after a million %s: %s; without mapped files: %s", kind, spread(resident[kind]), spread(own[kind]))
		}
	})
}
