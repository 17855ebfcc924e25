package engine

import (
	"errors"
	"math"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// Messages that no correct peer sends are refused with a reason, and are not
// processed.
func TestMessagesThatCannotBeRight(t *testing.T) {
	n := &Node{storage: fakeStorage{}}
	m := &clusterkit.Map{Partitions: []clusterkit.Partition{{Epoch: 5}, {Epoch: 9}}}
	for name, tc := range map[string]struct {
		partition uint32
		epoch     uint64
		data      []byte
		want      replication.Reason
	}{
		"partition that the cluster has not": {partition: 2, epoch: 5, want: replication.BadPartition},
		"greatest partition":                 {partition: math.MaxUint32, epoch: 5, want: replication.BadPartition},
		"epoch out of reach":                 {epoch: 6 + maxEpochLead, want: replication.BadEpoch},
		"greatest epoch":                     {epoch: math.MaxUint64, want: replication.BadEpoch},
		"entry of another version":           {epoch: 5, data: []byte("?"), want: replication.BadEntry},
		"entry that the storage cannot take": {epoch: 5, data: []byte("entry that is too long"), want: replication.Oversized},
		"epoch ahead of the map":             {epoch: 5 + maxEpochLead, data: []byte("e")},
		"earlier epoch":                      {partition: 1, epoch: 1, data: []byte("e")},
	} {
		e := replication.Envelope{Partition: tc.partition, Message: partition.Message{Kind: partition.Append, Epoch: tc.epoch}}
		if tc.data != nil {
			e.Message.Entries = []partition.Entry{{Epoch: 1, LSN: 1, Data: tc.data}}
		}
		err := n.admissible(m, &e)
		if refused := (*replication.FrameError)(nil); tc.want == "" && err != nil || tc.want != "" && (!errors.As(err, &refused) || refused.Reason != tc.want) {
			t.Errorf("%s: %v, want it refused for its %q", name, err, tc.want)
		}
	}
}
