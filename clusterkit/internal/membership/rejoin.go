package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// rejoiner brings back a node whose data directory Raft has forgotten. That happens when the
// node runs with an empty directory in between, for example before its volume is mounted: the
// empty directory joins as a new server, and the leader drops the old one. No leader sends
// anything to the old directory then, so it must ask to be accepted again.
type rejoiner struct {
	ms     *Membership
	warned *raftnode.RecentMessages
}

// try asks the leader to accept this node, if the cluster has a leader that does not contact it.
// The error matches fault.ErrNodeIDInUse while the node runs with the other directory.
func (r rejoiner) try(ctx context.Context) error {
	if leader, _ := r.ms.Leader(); leader != "" {
		return nil
	}
	if r.ms.Ports.Streams.SoughtWithAnotherDirectory() {
		r.warn("the cluster has last seen this node with another DataDir, perhaps before a volume was mounted. This one rejoins when the cluster has a leader. " +
			`If it gets none, start a majority of the nodes with the directories that they had last, or see "kvnode recover" or clusterkit.Recover`)
	}
	if call := r.ms.rollCall.Load(); call == nil || !call.vacant {
		return nil
	}
	for _, err := range r.askAll(ctx) {
		switch {
		case errors.Is(err, fault.ErrNodeIDInUse):
			return r.errReplaced(err)
		case errors.Is(err, fault.ErrJoinRefused):
			// A removed node may still have to vote. Its announcements tell it when to end.
			r.warn("the cluster does not accept this node again: " + err.Error())
		}
	}
	return nil
}

// askAll sends the request to every known server, because only the leader answers it.
func (r rejoiner) askAll(ctx context.Context) []error {
	ctx, cancel := context.WithTimeout(ctx, joining.AnnounceTimeout)
	defer cancel()
	request := r.ms.joinRequest()
	servers := r.ms.AddressBook.Known()
	errs := make([]error, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		wg.Go(func() {
			answer, err := joining.JoinCall.Call(ctx, r.ms.Ports.Client, raftnode.PeerAddr(server.Server, server.RaftAddr), request)
			errs[i] = cmp.Or(err, answer.Err())
		})
	}
	wg.Wait()
	return errs
}

func (r rejoiner) errReplaced(refusal error) error {
	return fmt.Errorf("another DataDir has replaced this one. To return with this one, stop that node first; otherwise keep this node off, or empty its DataDir. The cluster says: %w", refusal)
}

func (r rejoiner) warn(message string) {
	if !r.warned.Seen(message) {
		r.ms.Log.Warn(message, "data_dir", r.ms.DataDir)
	}
}
