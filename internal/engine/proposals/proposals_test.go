package proposals

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// heldLeader counts proposals, and holds each until release is closed.
type heldLeader struct {
	protocol int
	received atomic.Int64
	release  chan struct{}
}

func (l *heldLeader) hold() error {
	l.received.Add(1)
	<-l.release
	return nil
}

func (l *heldLeader) Map() *clusterkit.Map { return &clusterkit.Map{Protocol: l.protocol} }

func (l *heldLeader) ProposeInSync(context.Context, clusterkit.InSyncChange) error { return l.hold() }

func (l *heldLeader) Transfer(context.Context, clusterkit.TransferRequest) error { return l.hold() }

func (l *heldLeader) RebuildReplica(context.Context, clusterkit.RebuildReplicaRequest) error {
	return l.hold()
}

func TestOnlyBatchedProposalsUseAllWorkers(t *testing.T) {
	const partitions = 200
	inSync := func(q *Queue, part uint32) { q.InSync(part, partition.InSyncChange{}) }
	transfer := func(q *Queue, part uint32) { q.Transfer(part, partition.Transfer{}) }
	for name, test := range map[string]struct {
		protocol int
		propose  func(*Queue, uint32)
		inFlight int64
	}{
		"in-sync changes":           {protocol.InSyncBatches, inSync, Workers},
		"in-sync changes unbatched": {protocol.InSyncBatches - 1, inSync, maxUnbatched},
		"transfers":                 {protocol.InSyncBatches, transfer, maxUnbatched},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader := &heldLeader{protocol: test.protocol, release: make(chan struct{})}
				queue := NewQueue(leader, "node-1", slog.New(slog.DiscardHandler))
				for range Workers {
					go queue.Run(t.Context())
				}
				for part := range uint32(partitions) {
					test.propose(queue, part)
				}
				synctest.Wait()
				if got := leader.received.Load(); got != test.inFlight {
					t.Errorf("%d proposals are in flight, want %d", got, test.inFlight)
				}
				close(leader.release)
				synctest.Wait()
				if got := leader.received.Load(); got != partitions {
					t.Errorf("the leader has received %d of %d proposals", got, partitions)
				}
			})
		})
	}
}
