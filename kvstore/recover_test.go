package kvstore

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

func TestEmbeddedSurvivorIsRecovered(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	control, other := onFreePorts(t), onFreePorts(t)
	control.Config = &clusterkit.Config{PartitionCount: 2}
	first := embed(t, control, Options{})
	must(t, first.Start(t.Context()))
	other.NodeID, other.JoinAddr = "node-2", first.ClusterKit().Self().IP
	second := embed(t, other, Options{})
	must(t, second.Start(t.Context()))
	for m := range second.ClusterKit().Watch(t.Context()) {
		if m.Config.MinInSync == 2 {
			break
		}
	}
	_, err := first.Client().Set(t.Context(), "greeting", []byte("hello"))
	must(t, err)
	must(t, second.Close())
	must(t, first.Close())

	_, err = clusterkit.Recover(other.DataDir)
	must(t, err)
	second = embed(t, other, Options{})
	must(t, second.Start(t.Context()))
	expectValue(t, second, "greeting", "hello")
	must(t, second.ClusterKit().SetMinInSync(t.Context(), 1))
	_, err = second.Client().Set(t.Context(), "greeting", []byte("again"))
	must(t, err)
}
