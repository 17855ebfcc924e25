package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func newCluster(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.New(t, clustertest.Config{
		Cluster: clusterkit.Config{PartitionCount: 4},
		Options: func(o *clusterkit.Options) { o.VolatileStore = true },
		Prepare: serveStore,
	})
	c.WaitHealthy()
	return c
}

// request sends a request to a running node. The status is 0 if there is no answer.
func request(c *clustertest.Cluster, method, key, value string) (status int, answer string) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+c.Nodes()[0].Self().IP+"/kv/"+key, strings.NewReader(value))
	if err != nil {
		return 0, err.Error()
	}
	resp, err := c.HTTPClient().Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(body)
}

// Every process is replaced while a client writes, so only the copies can have kept the values.
func TestAcknowledgedValuesOutliveAllProcesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, acknowledged := newCluster(t), map[string]string{}
		writing, stop := context.WithCancel(t.Context())
		var writer sync.WaitGroup
		writer.Go(func() {
			for i := 0; writing.Err() == nil; i++ {
				key, value := fmt.Sprint("key-", i/2), strconv.Itoa(i)
				if status, _ := request(c, http.MethodPut, key, value); status == http.StatusOK {
					acknowledged[key] = value
				} else {
					delete(acknowledged, key) // it may have either value
				}
				<-time.After(50 * time.Millisecond)
			}
		})
		for _, id := range []string{"node-1", "node-2", "node-3"} {
			c.Kill(id)
			c.Restart(id)
			c.WaitReady()
			c.WaitHealthy()
		}
		c.Add("node-4")
		c.WaitReady()
		c.WaitHealthy()
		stop()
		writer.Wait()
		if len(acknowledged) < 20 {
			t.Errorf("only %d keys were written", len(acknowledged))
		}
		for key, want := range acknowledged {
			if status, got := request(c, http.MethodGet, key, ""); got != want {
				t.Errorf("%s is %q with status %d, want %q", key, got, status, want)
			}
		}
	})
}

func TestAfterAJoinEachNodeKeepsOnlyItsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 48
		padding := strings.Repeat(" ", maxValueBytes/4) // several batches for a partition
		c, perPartition := newCluster(t), map[string]int{}
		for i := range keys {
			key := strconv.Itoa(i)
			if status, answer := request(c, http.MethodPut, key, key+padding); status != http.StatusOK {
				t.Fatal(answer)
			}
			partition, _ := c.Nodes()[0].GetPartition(key)
			perPartition[partition.ID]++
		}
		c.Add("node-4")
		c.WaitReady()
		c.WaitHealthy()
		for _, ck := range c.Nodes() {
			want := map[string]int{}
			for _, p := range c.Map().Partitions {
				if _, member := p.MemberOf(ck.GetMyNodeID()); member {
					want[p.ID] = perPartition[p.ID]
				}
			}
			c.Eventually(fmt.Sprint(ck.GetMyNodeID(), " to store ", want), func() bool { return len(want) == 3 && maps.Equal(stored(c, ck.Self().IP), want) })
		}
		for i := range keys {
			if status, got := request(c, http.MethodGet, strconv.Itoa(i), ""); got != strconv.Itoa(i)+padding {
				t.Errorf("%d is %.20q with status %d", i, got, status)
			}
		}
	})
}

// stored returns how many keys the node at an address has, by partition.
func stored(c *clustertest.Cluster, addr string) (counts map[string]int) {
	if resp, err := c.HTTPClient().Get("http://" + addr + "/stored"); err == nil {
		defer resp.Body.Close()
		_ = json.NewDecoder(resp.Body).Decode(&counts) // nil matches no expectation
	}
	return counts
}

func TestValuesUpToTheLimitAreStoredAsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		for i, value := range []string{"", "\x00\xff", strings.Repeat("x", maxValueBytes)} {
			key := "%ff%2f" + strconv.Itoa(i)
			request(c, http.MethodPut, key, value)
			if status, got := request(c, http.MethodGet, key, ""); status != http.StatusOK || got != value {
				t.Errorf("%.10q came back as %.80q with status %d", value, got, status)
			}
		}
		put, _ := request(c, http.MethodPut, "large", strings.Repeat("x", maxValueBytes+1))
		if get, _ := request(c, http.MethodGet, "large", ""); put != http.StatusBadRequest || get != http.StatusNotFound {
			t.Errorf("a value past the limit: PUT %d, GET %d", put, get)
		}
	})
}

func TestADeletedKeyStaysDeletedAfterAJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 16
		c := newCluster(t)
		for i := range keys {
			put, _ := request(c, http.MethodPut, strconv.Itoa(i), "value")
			if deletion, _ := request(c, http.MethodDelete, strconv.Itoa(i), ""); put != http.StatusOK || deletion != http.StatusOK {
				t.Fatalf("PUT %d, DELETE %d", put, deletion)
			}
		}
		c.Add("node-4")
		c.WaitReady()
		c.WaitHealthy()
		for i := range keys {
			if status, got := request(c, http.MethodGet, strconv.Itoa(i), ""); status != http.StatusNotFound {
				t.Errorf("%d is %q with status %d", i, got, status)
			}
		}
	})
}
