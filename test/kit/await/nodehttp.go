package await

import (
	"encoding/json"
	"io"
	"net/http"
	"testing"
)

// This file reads the state of nodes over HTTP. Tests with real processes use it.

var client = http.Client{Timeout: Timeout, Transport: &http.Transport{DisableKeepAlives: true}}

// Get returns the body of a response with status 200, or "" after any failure.
func Get(addr, path string) string {
	resp, err := client.Get("http://" + addr + path)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

// Settled waits until the cluster can survive the loss of a node: the node at addr
// has joined, all nodes are alive and vote in Raft, and every partition has all its
// copies in the right place. nodes is the expected number of nodes.
func Settled(t testing.TB, addr string, nodes int) {
	t.Helper()
	True(t, "a settled cluster", func() bool {
		var raft struct{ Servers []struct{ Voter bool } }
		var stats struct {
			Moving          int
			UnderReplicated int `json:"under_replicated"`
			Nodes           []struct{ Alive bool }
		}
		if Get(addr, "/readyz") == "" ||
			json.Unmarshal([]byte(Get(addr, "/consensus/stats")), &raft) != nil ||
			json.Unmarshal([]byte(Get(addr, "/partitions/stats")), &stats) != nil {
			return false
		}
		voters, alive := 0, 0
		for _, s := range raft.Servers {
			if s.Voter {
				voters++
			}
		}
		for _, n := range stats.Nodes {
			if n.Alive {
				alive++
			}
		}
		return voters == nodes && alive == nodes && len(stats.Nodes) == nodes && stats.Moving+stats.UnderReplicated == 0
	})
}
