package engine

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// heldLeader counts proposals, and holds each until release is closed.
type heldLeader struct {
	received atomic.Int64
	release  chan struct{}
}

func (l *heldLeader) hold() error {
	l.received.Add(1)
	<-l.release
	return nil
}

func (l *heldLeader) ProposeInSync(context.Context, control.InSyncChange) error { return l.hold() }

func (l *heldLeader) Transfer(context.Context, clusterkit.TransferRequest) error { return l.hold() }

func (l *heldLeader) RebuildReplica(context.Context, clusterkit.RebuildReplicaRequest) error {
	return l.hold()
}

func TestAllProposalsAreInFlightAtOnce(t *testing.T) {
	const partitions = 200
	inSync := func(q *proposalQueue, part uint32) { q.InSync(part, partition.InSyncChange{}) }
	transfer := func(q *proposalQueue, part uint32) { q.Transfer(part, partition.Transfer{}) }
	for name, propose := range map[string]func(*proposalQueue, uint32){"in-sync changes": inSync, "transfers": transfer} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader := &heldLeader{release: make(chan struct{})}
				queue := newProposalQueue(leader, "node-1", slog.New(slog.DiscardHandler))
				go queue.Run(t.Context())
				for part := range uint32(partitions) {
					propose(queue, part)
				}
				synctest.Wait()
				if got := leader.received.Load(); got != partitions {
					t.Errorf("%d proposals are in flight, want %d", got, partitions)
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

func TestOnlyANewRequestFollowsTheOneInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := &heldLeader{release: make(chan struct{})}
		queue := newProposalQueue(leader, "node-1", slog.New(slog.DiscardHandler))
		go queue.Run(t.Context())
		for _, versions := range [][2]uint64{{1, 1}, {1, 2}, {1, 3}} {
			for part, version := range versions {
				queue.InSync(uint32(part), partition.InSyncChange{Version: version})
			}
			synctest.Wait()
		}
		if got := leader.received.Load(); got != 2 {
			t.Errorf("%d proposals of two partitions are in flight", got)
		}
		close(leader.release)
		synctest.Wait()
		if got := leader.received.Load(); got != 3 {
			t.Errorf("the leader has received %d proposals, want the first of each partition and the last that differs", got)
		}
	})
}
