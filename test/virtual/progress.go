package virtual

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	// probeWithin limits one probe, so that a request from before a failover does not use up the time.
	probeWithin = time.Second
	probePause  = 100 * time.Millisecond
)

// keyIn returns a key of a partition.
func (s shape) keyIn(partition int, prefix string) string {
	for i := 0; ; i++ {
		key := fmt.Sprint(prefix, i)
		if topology.PartitionOf(topology.HashCRC16Slots, key, s.partitions) == partition {
			return key
		}
	}
}

// demandService writes and reads each partition, and goes through each node, before the context ends.
func (e *episode) demandService(ctx context.Context) {
	began := time.Now()
	nodes := e.serving()
	errs := make([]error, max(len(nodes), e.shape.partitions))
	var probes sync.WaitGroup
	for i := range errs {
		id := nodes[i%len(nodes)]
		partition := i % e.shape.partitions
		probes.Go(func() {
			if err := e.probe(ctx, id, partition); err != nil {
				errs[i] = fmt.Errorf("partition-%d through %s: %w", partition, id, err)
			}
		})
	}
	probes.Wait()
	if err := errors.Join(errs...); err != nil {
		e.fail(Unserved, "the cluster", "%s after the faults:\n%v", servedWithin, err)
	}
	e.story.tell("every partition is served, after %s", time.Since(began).Round(time.Millisecond))
}

// probe writes and reads a key through the client of a node, until both succeed or the context ends.
func (e *episode) probe(ctx context.Context, id string, partition int) error {
	kv := e.cluster.Store(id).Client()
	key := e.shape.keyIn(partition, "probe/")
	for {
		err := writeAndRead(ctx, kv, key)
		if err == nil || sleep.For(ctx, probePause) != nil {
			return err
		}
	}
}

func writeAndRead(ctx context.Context, kv *client.Client, key string) error {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	if _, err := kv.Set(ctx, key, []byte("probe")); err != nil {
		return err
	}
	_, err := kv.Get(ctx, key)
	return err
}

// demandHealth waits until every member runs, and every copy is in sync and in its place.
func (e *episode) demandHealth() {
	for _, id := range e.members {
		if err := e.cluster.Node(id).Err(); err != nil {
			e.fail(check.Crashed, id, "it has ended by itself: %v", err)
		}
	}
	if err := await.Poll(healthyWithin, e.checkHealth); err != nil {
		e.fail(Unhealthy, "the cluster", "%s after the faults: %v", healthyWithin, err)
	}
	e.story.tell("the cluster is healthy")
}

// checkHealth asks both the nodes themselves, and the status that an operator sees.
func (e *episode) checkHealth() error {
	if err := e.cluster.CheckHealthy(); err != nil {
		return err
	}
	if err := e.checkLinks(); err != nil {
		return err
	}
	status, err := e.adminClient().Status(e.t.Context())
	if err != nil {
		return err
	}
	if len(status.Nodes) != len(e.members) {
		return fmt.Errorf("the status has %d nodes, and the cluster %d", len(status.Nodes), len(e.members))
	}
	for _, p := range status.Partitions {
		if health := status.Health(p); health != client.Healthy {
			return fmt.Errorf("the status calls %s %v", p.ID, health)
		}
	}
	return nil
}

// checkLinks returns an error while a node may still give up its session because of a cut. The nodes
// notice the end of a cut up to two seconds late, and the map looks healthy meanwhile. It also
// returns one while a node is on probation.
func (e *episode) checkLinks() error {
	for _, id := range e.members {
		for _, warning := range control.Of(e.cluster.Node(id)).ClusterWarnings() {
			if strings.Contains(warning, "the network is cut") {
				return fmt.Errorf("%s warns: %s", id, warning)
			}
		}
	}
	for _, id := range e.members {
		if degraded := e.cluster.Node(id).SlowNodes(); len(degraded) > 0 {
			return fmt.Errorf("%s counts %s as degraded", id, list(degraded))
		}
	}
	if ready := e.ready(); len(ready) < len(e.members) {
		return fmt.Errorf("only %s are ready", list(ready))
	}
	return nil
}
