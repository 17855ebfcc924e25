package route_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// A pipeline writes three partitions of node a. Only the first has a replica on c, which misses the write.
// Another pipeline that has seen the last write must not go on to read the first key there.
func TestAPipelineDoesNotOvertakeTheFenceOfAnother(t *testing.T) {
	for _, command := range []string{"GET", "INCR"} {
		for _, replicas := range []int{1, 2} {
			t.Run(fmt.Sprint(command, replicas), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := storetest.NewControl(t, 3, "a", "b", "c")
					c.KeepInSync.Store(true)
					c.Update(func(m *clusterkit.Map) {
						m.Config.MinInSync = 1
						all := m.Partitions[0]
						for i := 1; i < 3; i++ {
							p := &m.Partitions[i]
							p.Primary = "a"
							p.Members, p.InSync = all.Members[:replicas], all.InSync[:replicas]
						}
					})
					nodes := storetest.Start(t, c, "a", "b", "c")
					nodes["c"].Cluster.ReadsLeased.Store(true)
					var keys [3]string
					for i := range 20 {
						key := fmt.Sprint("key", i)
						partition, _ := nodes["a"].Cluster.PartitionIndex([]byte(key))
						keys[partition] = key
						nodes["c"].Set(key, "0")
					}
					<-time.After(time.Second) // c learns of the commits
					stall(nodes)

					writer, reader := nodes["a"].Redis(), nodes["c"].Redis()
					for _, key := range keys {
						writer.Place("SET " + key + " 1")
					}
					writer.Node.Router.EndPipeline(&writer.Caller)
					reader.Timeout = 200 * time.Millisecond
					if last := reader.Place(command + " " + keys[2]); !last.Done() {
						t.Errorf("the pipeline goes on, and reads %s", storetest.Show(reader.Place("GET "+keys[0]).Wait()))
					}
				})
			})
		}
	}
}
