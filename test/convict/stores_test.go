//go:build convict

package convict

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// stores returns stores whose configuration is known to lose acknowledged
// writes.
func stores() []charge {
	return []charge{
		{
			what: "a kvnode cluster with one copy of each partition", faults: "kill a primary and wipe its disk, accept the data loss",
			start: func(t *testing.T) suspect {
				return startCluster(t, "", []act{wipe}, "REPLICATION_FACTOR=1", "MIN_IN_SYNC=1")
			},
		},
		{
			what: "one Redis 7.0 server, persistence as it comes: snapshots, and no log", faults: "kill it, start it again at once",
			start: startRedis(1, restartRedis),
		},
		{
			what: "Redis Cluster 7.0, 3 primaries and 3 replicas, replication and persistence as they come", faults: "kill a primary, start it again at once",
			start: startRedis(redisNodes, restartRedis),
		},
		{
			what: "the same Redis Cluster", faults: "pause a primary until its replica has taken over",
			start: startRedis(redisNodes, pauseRedis),
		},
	}
}

// wipe deletes the data of a node that did not bootstrap the cluster. Its
// partitions start again without data.
func wipe(ctx context.Context, c *localcluster.Cluster) error {
	const victim = 1
	node := c.Nodes()[victim]
	if err := c.Kill9(ctx, victim); err != nil {
		return err
	}
	if err := c.Wipe(victim); err != nil {
		return err
	}
	if err := c.Restart(ctx, victim); err != nil {
		return err
	}
	for ctx.Err() == nil {
		status, err := c.Status(ctx)
		if err != nil {
			return err
		}
		lost := 0
		for _, p := range status.Partitions {
			if p.Primary == "" {
				lost++
				if err := accept(ctx, c.Nodes()[0].HTTPAddr, node.ID, p); err != nil {
					return err
				}
			}
		}
		if lost == 0 && serves(ctx, c) {
			return nil
		}
		if err := sleep.ForCause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// serves reports whether all partitions respond. It is not enough that the map
// shows a primary for each, because the map may still be from before the loss.
func serves(ctx context.Context, c *localcluster.Cluster) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.WaitReady(ctx) == nil
}

// accept makes the cluster serve a partition from the empty copy on a node, if
// that node already has a copy.
func accept(ctx context.Context, addr, node string, p client.Partition) error {
	body := fmt.Sprintf(`{"node":%q,"epoch":%d}`, node, p.Epoch)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+"/partitions/"+p.ID+"/accept-data-loss", strings.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
