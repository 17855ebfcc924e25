package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// recordedConfig waits until a node has joined, and returns the configuration of its cluster.
func recordedConfig(t *testing.T, env environment) clusterkit.Config {
	t.Helper()
	var cluster struct {
		Config clusterkit.Config
		Nodes  []clusterkit.Node
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	await.NoError(t, "the node to join", func() error {
		resp, err := client.Get("http://" + env["HTTP_ADDR"] + "/cluster")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if err := json.NewDecoder(resp.Body).Decode(&cluster); err != nil {
			return err
		}
		if m := (clusterkit.Map{Nodes: cluster.Nodes}); m.Node(env["NODE_ID"]) == nil {
			return fmt.Errorf("the nodes are %+v", cluster.Nodes)
		}
		return nil
	})
	return cluster.Config
}

func TestSettingsThatOnlyShapeANewCluster(t *testing.T) {
	first := valid(t).with("PARTITION_COUNT", "", "BOOTSTRAP_PARTITION_COUNT", "3", "LEASE_DURATION", "2s")
	_, stop := start(t, first)
	if got := recordedConfig(t, first); got.PartitionCount != 3 || got.LeaseDuration != 2*time.Second {
		t.Fatalf("the new cluster has %+v", got)
	}
	stop()

	// The node restarts with other values, and a node with an empty disk joins with them.
	other := []string{"PARTITION_COUNT", "", "BOOTSTRAP_PARTITION_COUNT", "256", "LEASE_DURATION", "3s"}
	log, stop := start(t, first.with(other...))
	defer stop()
	await.True(t, "a warning about the lease", func() bool {
		return strings.Contains(log.String(), "LEASE_DURATION=3s is ignored, because the cluster has recorded 2s")
	})
	second := valid(t).with(other...).with("NODE_ID", "node-2", "JOIN_ADDR", first["HTTP_ADDR"])
	_, stopSecond := start(t, second)
	defer stopSecond()
	if got := recordedConfig(t, second); got.PartitionCount != 3 {
		t.Errorf("the second node has %+v", got)
	}
}

func TestPartitionCountOverridesThatOfThePackage(t *testing.T) {
	env := valid(t).with("PARTITION_COUNT", "2", "BOOTSTRAP_PARTITION_COUNT", "256")
	_, stop := start(t, env)
	defer stop()
	if got := recordedConfig(t, env); got.PartitionCount != 2 {
		t.Errorf("the new cluster has %+v", got)
	}
}
