package ledger_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// After a power failure, the replica that was left behind must have no witness beyond this node's
// position. The key may have been deleted since, which would look like a loss.
func TestPositionIsDurableWhenAReplicaIsLeftBehind(t *testing.T) {
	own, other := topology.Member{Node: "own"}, topology.Member{Node: "other"}
	for name, leaveBehind := range map[string]func(context.Context, *follower.Host) error{
		"revocation": func(ctx context.Context, h *follower.Host) error { return h.RevokeEligible(ctx, h.Partition(0)) },
		"eviction":   func(ctx context.Context, h *follower.Host) error { return h.Evict(ctx, h.Partition(0), other) },
		"follower": func(ctx context.Context, h *follower.Host) error {
			_, err := h.Call(ctx, follower.Request{Op: follower.OpSettle, Member: own, Verification: true})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := ledger.New(t.TempDir(), appdata.Storage{}, slog.New(slog.DiscardHandler))
				if err := l.Open(ledger.Process{Start: 1}); err != nil {
					t.Fatal(err)
				}
				l.Settle("partition-0", appdata.Version{Epoch: 1})
				err := leaveBehind(t.Context(), newHost(t.Context(), l, own))
				if !l.IsSynced() {
					t.Error("the position is not durable")
				}
				if err := errors.Join(err, l.Close()); err != nil {
					t.Fatal(err)
				}
			})
		})
	}
}

// newHost returns the host of one replica. Any proposal revokes the eligibility of a second one.
func newHost(ctx context.Context, l *ledger.Ledger, own topology.Member) *follower.Host {
	p := topology.Partition{Version: 1, Members: []topology.Member{own}, Eligible: make([]topology.EligibleReplica, 1)}
	m := &topology.Map{Partitions: []topology.Partition{p}}
	return follower.NewHost(follower.Node{
		ID: own.Node, Context: ctx, Ledger: l, Calls: new(wait.Group),
		Map:    func() *topology.Map { return m },
		Joined: func(*topology.Map) bool { return true },
		Handle: func(string, http.Handler) {},
		Propose: func(context.Context, state.Command) error {
			m.Partitions[0].Eligible = nil
			return nil
		},
	}, appdata.Storage{}, nil)
}
