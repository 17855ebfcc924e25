package main

import (
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

const libraryToken = "the-token-of-an-application"

// libraryOperator returns an operator of an application that imports clusterkit alone.
func libraryOperator(t *testing.T, c *clustertest.Cluster, token string) operator {
	env := map[string]string{"KVCTL_ENDPOINTS": "node-1:8080,node-2:8080,node-3:8080", "HOME": t.TempDir(), "JOIN_TOKEN": token}
	return operator{t, &kvtest.Cluster{Cluster: c}, env}
}

func TestCommandsWithTheLibraryAlone(t *testing.T) {
	for _, application := range []struct{ name, token, pattern string }{
		{name: "without routes"},
		{name: "with a route", pattern: "GET /hello/{user}"},
		{name: "with a token and a route for all paths", token: libraryToken, pattern: "/"},
	} {
		runInBubble(t, application.name, func(t *testing.T) {
			var reached atomic.Int32
			c := clustertest.New(t, clustertest.Config{
				Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: 2},
				Options: func(o *clusterkit.Options) {
					o.Token = application.token
					o.Insecure = true // clustertest asks the nodes without the token
				},
				Prepare: func(ck *clusterkit.ClusterKit) {
					if application.pattern != "" {
						ck.HandleFunc(application.pattern, func(http.ResponseWriter, *http.Request) { reached.Add(1) })
					}
				},
			})
			o := libraryOperator(t, c, application.token)
			checkClusterCommands(o, c)
			checkStoreCommandsAreRefused(o)
			if n := reached.Load(); n > 0 {
				t.Errorf("the application got %d requests of kvctl", n)
			}

			c.Kill("node-2")
			o.refused("unhealthy", "status")
			o.refused("unhealthy", "cluster", "wait", "--timeout", "1s")
			c.Kill("node-1")
			c.Eventually("the status to name the silent nodes", func() bool {
				return strings.Contains(o.try(t.Context(), "", "status").stdout, "The control plane has no leader: this is the last known state")
			})
			if got := o.try(t.Context(), "", "status"); !strings.Contains(got.stdout, "No answer from node-1, node-2") {
				t.Errorf("without a majority: %+v", got)
			}
		})
	}
}

func checkClusterCommands(o operator, c *clustertest.Cluster) {
	o.says("cluster wait --nodes 3 --timeout 1m")
	o.says("cluster wait --for balanced --timeout 1m")
	o.says("status", "node-3", "4 healthy")
	o.says("status -o json", `"library_only": true`, `"answers": true`)
	o.says("node ls", "node-3")
	o.says("node describe node-2", `"answers": true`)
	o.says("partition ls", "partition-3", "healthy")
	o.says("partition describe partition-1", `"epoch"`)
	for _, command := range []string{"status", "node ls", "partition ls"} {
		if got := o.run(strings.Fields(command)...); strings.Contains(got, "?") || strings.Contains(got, "Data:") {
			o.t.Errorf("kvctl %s shows figures that only the store has:\n%s", command, got)
		}
	}
	p, err := c.Node("node-1").GetPartition("ann")
	must(o.t, "find the partition", err)
	o.says("locate ann", p.ID, p.Primary)

	o.says("partition rebalance --dry-run --drain node-1", "copies would be made")
	o.says("partition move "+p.ID+" --primary "+p.Desired[1], "will be on")
	o.says("partition rebalance")
	o.says("migration pause")
	o.says("node drain node-3")
	o.says("migration ls", "Moves are paused")
	o.says("migration cancel")
	o.says("node undrain node-3")
	o.says("migration resume")
	o.says("node weight node-2 2")
	o.says("cluster set --replication-factor 3", "Set.")
	c.Add("node-4")
	o.says("cluster wait --nodes 4 --for balanced --timeout 1m")
	o.says("migration watch", "0 moves pending")
	o.says("node decommission node-4")
	o.refused("node-3", "node", "remove", "node-3")
	o.says("cluster wait --timeout 1m")
}

func checkStoreCommandsAreRefused(o operator) {
	dir := filepath.Join(o.t.TempDir(), "backup")
	for _, command := range []string{
		"set k v", "get k", "del k", "incr k", "append k v", "expire k 1s", "mget k", "scan", "count", "watch", "batch",
		"import -", "export", "lock name -- true", "backup " + dir, "restore " + dir, "login", "events",
		"user ls", "user create ann", "user rotate ann", "user delete ann",
		"partition verify --all", "migration throttle", "migration throttle --copies 1",
	} {
		got := o.try(o.t.Context(), "", strings.Fields(command)...)
		if got.code != session.ExitError || !strings.Contains(got.stderr, "library-only application") {
			o.t.Errorf("kvctl %s: %+v", command, got)
		}
	}
}
