package control

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// The report of a recovery has two types: the public one, and that of package offline.
func TestPublicRecoveryHasTheWholeReport(t *testing.T) {
	report := offline.Recovery{
		NodeID: "a", From: "old", ClusterUUID: "new", Config: topology.Config{PartitionCount: 4},
		Survivors: []string{"a"}, Lost: []string{"b"}, HasMajority: true, LastContact: time.Unix(1, 0), Epoch: 1007,
		Partitions: []offline.RecoveredPartition{
			{ID: "partition-0", Epoch: 7, Nodes: []string{"a"}, Loss: offline.LossNone},
			{Loss: offline.LossPossible},
			{Loss: offline.LossLikely},
			{Loss: offline.LossTotal},
		},
		Done: true,
	}
	public := publicRecovery(&report)
	if got, want := statetest.JSON(public), statetest.JSON(report); !bytes.Equal(got, want) {
		t.Errorf("the public report is %s, want %s", got, want)
	}
	for field, value := range reflect.ValueOf(*public).Fields() {
		if value.IsZero() {
			t.Errorf("the public report has no %s", field.Name)
		}
	}
	for i, want := range []Loss{LossNone, LossPossible, LossLikely, LossTotal} {
		if got := public.Partitions[i].Loss; got != want {
			t.Errorf("the loss of partition %d is %q, want %q", i, got, want)
		}
	}
}
