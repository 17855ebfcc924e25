package route_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// BenchmarkSet measures a replicated write of 256 bytes on three nodes in one
// process, each with its own log on disk. It includes everything from the
// router of the primary to the acknowledgement of all three nodes. The CPU time
// is that of all nodes.
func BenchmarkSet(b *testing.B) {
	for _, clients := range []int{1, 64, 512} {
		b.Run(fmt.Sprintf("clients=%d", clients), func(b *testing.B) {
			nodes, routers := benchCluster(b)
			value := make([]byte, 256)
			timing.RunClients(b, clients, 1, func(_, i int) error {
				key := fmt.Appendf(nil, "key-%d", i%100_000)
				part, err := nodes[0].Cluster.PartitionIndex(key)
				if err != nil {
					return err
				}
				_, err = storetest.Set(b.Context(), routers[part%len(routers)], key, value)
				return err
			})
		})
	}
}

// BenchmarkGet measures a linearizable read on the primary.
func BenchmarkGet(b *testing.B) {
	nodes, routers := benchCluster(b)
	const keys = 10_000
	key := func(i int) ([]byte, *route.Runner) {
		key := fmt.Appendf(nil, "key-%d", i%keys)
		part, err := nodes[0].Cluster.PartitionIndex(key)
		if err != nil {
			b.Fatal(err)
		}
		return key, routers[part%len(routers)]
	}
	var wg sync.WaitGroup
	for from := range 64 {
		wg.Go(func() {
			for i := from; i < keys; i += 64 {
				req, router := key(i)
				if _, err := storetest.Set(b.Context(), router, req, make([]byte, 256)); err != nil {
					b.Error(err)
				}
			}
		})
	}
	wg.Wait()
	for _, clients := range []int{1, 64} {
		b.Run(fmt.Sprintf("clients=%d", clients), func(b *testing.B) {
			timing.RunClients(b, clients, 1, func(_, i int) error {
				req, router := key(i)
				_, err := router.Get(b.Context(), route.Client{}, req)
				return err
			})
		})
	}
}

// benchCluster returns three nodes, and their routers in the order in which the
// nodes are primaries.
func benchCluster(b *testing.B) (nodes []*storetest.Node, routers []*route.Runner) {
	b.Helper()
	ids := []string{"a", "b", "c"}
	c := storetest.NewControl(b, 15, ids...)
	all := storetest.StartEach(b, c, ids, (*storetest.Node).UseRealMachine)
	for _, id := range ids {
		nodes = append(nodes, all[id])
		routers = append(routers, all[id].Batches)
	}
	for i := range 100 {
		if _, err := storetest.Set(b.Context(), routers[0], fmt.Append(nil, i), nil); err != nil {
			b.Fatal(err)
		}
	}
	return nodes, routers
}
