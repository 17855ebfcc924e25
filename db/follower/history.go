package follower

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

// DeletionsKey is the metadata entry that records the first deletion of a DB.
const DeletionsKey = "clusterkit/db-deletions"

type historyRequest struct {
	Partition int
	Member    topology.Member
	Keys      []string
}

var historyRoute = newRoute[historyRequest, ledger.History]("/clusterkit/history")

// History calls [ledger.Ledger.History] on any node. A node without a ledger has an empty history.
func (h *Host) History(ctx context.Context, partition int, member topology.Member, keys []string) (ledger.History, error) {
	req := historyRequest{Partition: partition, Member: member, Keys: keys}
	if member.Node == h.ID {
		return h.history(ctx, req)
	}
	address, err := h.Address(member.Node)
	if err != nil {
		return ledger.History{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	return historyRoute.Call(ctx, h.Peers, address, req)
}

// inSyncHistory returns the history of the first in-sync replica that responds.
func (h *Host) inSyncHistory(ctx context.Context, p *topology.Partition) (history ledger.History, err error) {
	for _, member := range p.InSync {
		history, err = h.History(ctx, p.Index, member, nil)
		if err == nil {
			break
		}
	}
	return history, err
}

func (h *Host) history(_ context.Context, req historyRequest) (ledger.History, error) {
	p, err := h.own(req.Partition, req.Member)
	if err != nil || h.Ledger == nil {
		return ledger.History{}, err
	}
	return h.Ledger.History(p.ID, req.Keys), nil
}
