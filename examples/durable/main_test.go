package main

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster also has the DB of each node's latest process.
type cluster struct {
	*clustertest.Cluster
	dbs map[string]*clusterkit.DB
}

// newCluster starts three nodes.
func newCluster(t *testing.T, partitions int) *cluster {
	c := &cluster{dbs: map[string]*clusterkit.DB{}}
	prepare := func(ck *clusterkit.ClusterKit) {
		db, err := boltstorage.OpenDB(ck)
		must(t, err)
		c.dbs[ck.GetMyNodeID()] = db
		serve(ck, db)
	}
	c.Cluster = clustertest.New(t, clustertest.Config{
		Cluster: clusterkit.Config{PartitionCount: partitions},
		Prepare: prepare,
	})
	c.WaitHealthy()
	return c
}

// expect sends a request, and returns the body of the response, which must have a status.
func expect(t *testing.T, c *cluster, status int, method, url, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	resp, err := c.HTTPClient().Do(req)
	must(t, err)
	defer resp.Body.Close()
	response, err := io.ReadAll(resp.Body)
	must(t, err)
	if resp.StatusCode != status {
		t.Errorf("%s %s: status %d, want %d: %.100s", method, url, resp.StatusCode, status, response)
	}
	return string(response)
}

func TestWritesSurviveACrashOfAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		expect(t, c, http.StatusOK, http.MethodPut, "http://node-1:8080/kv/kept", "hello")
		expect(t, c, http.StatusOK, http.MethodPut, "http://node-2:8080/kv/deleted", "hello")
		expect(t, c, http.StatusOK, http.MethodDelete, "http://node-3:8080/kv/deleted", "")
		expect(t, c, http.StatusBadRequest, http.MethodPut, "http://node-1:8080/kv/kept", strings.Repeat("x", 1<<20+1))

		ids := c.IDs()
		for _, id := range ids {
			c.Kill(id)
		}
		for _, id := range ids {
			c.Restart(id)
		}
		c.WaitReady()
		c.WaitHealthy()
		if got := expect(t, c, http.StatusOK, http.MethodGet, "http://node-3:8080/kv/kept", ""); got != "hello" {
			t.Errorf("the value is %q", got)
		}
		expect(t, c, http.StatusNotFound, http.MethodGet, "http://node-1:8080/kv/deleted", "")
	})
}

func TestAListHasTheKeysOfAllPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		for _, key := range []string{"ann-3", "bob-1", "ann-1", "ann-2"} {
			expect(t, c, http.StatusOK, http.MethodPut, "http://node-1:8080/kv/"+key, "order")
		}
		for query, want := range map[string]string{
			"prefix=ann-":             `["ann-1","ann-2","ann-3"]`,
			"prefix=ann-&after=ann-2": `["ann-3"]`,
			"prefix=eve-":             `[]`,
		} {
			if got := expect(t, c, http.StatusOK, http.MethodGet, "http://node-2:8080/kv?"+query, ""); got != want+"\n" {
				t.Errorf("%s: got %s, want %s", query, got, want)
			}
		}
	})
}
