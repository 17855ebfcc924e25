package route

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// fewPartitions is the number of partitions up to which a transaction starts at once, in a group of its own.
// For a transfer between two keys, a shared group saves little, and more often meets the locks of another.
const fewPartitions = 2

// coordinatedRequest is the [work] for a request that needs more than one log entry in one partition: a
// transaction, a read of several partitions, or a reservation. The call's partition is the coordinator
// partition ([txn.Home]). Its primary sends steps ([txn.Step]) to the primaries of the other keys.
type coordinatedRequest struct{ *request }

func (r coordinatedRequest) tryLocalRead() bool { return r.prepareLocalRead() && r.readReplicas() }

// prepareLocalRead reports whether the request only reads, and this node may serve all its keys. It then waits
// for the earlier writes of the caller's pipeline.
func (r coordinatedRequest) prepareLocalRead() bool {
	rt := r.router
	m := rt.cluster.Map()
	lacksReplica := func(key []byte) bool { return !rt.servesReads(m, int(rt.partitionOf(key))) }
	if !r.onlyReads() || slices.ContainsFunc(r.plan.Keys, lacksReplica) || !r.acceptRead() {
		return false
	}
	r.caller.order.awaitWrites(r.plan.Writes)
	return true
}

func (r coordinatedRequest) forward() error {
	r.caller.order.awaitWrites(r.plan.Writes)
	options := r.rpcOptions()
	options.quick = false // the coordinator waits for other nodes
	return r.send(r.parsed.Request, options)
}

func (r coordinatedRequest) execute() error {
	if r.parsed.Reserves {
		return r.reserve()
	}
	return r.acrossHandover(r.transact)
}

// transact executes the request as a group of one, and waits for its replies.
func (r coordinatedRequest) transact() error {
	t := transaction{call: &r.call, requests: command.NewGroup(&r.parsed)}
	t.shares = r.isWide && r.plan.Writes && !r.parsed.HasScripts
	responses, err := t.run()
	if errors.As(err, new(*command.Incomplete)) {
		return command.ErrUndeclaredKeys
	}
	if err != nil {
		return err
	}
	r.replies = responses[0].Replies
	return responses[0].Err
}

// reserve makes other writers of the request's keys wait for a moment, on the primary of each key.
func (r coordinatedRequest) reserve() error {
	coordinator := r.replica()
	if _, err := coordinator.Transactions(r.caller.Task); err != nil {
		return err // this node does not serve the partition now
	}
	sender := r.router.newSender(r.caller, coordinator, r.deadline)
	replies, err := txn.ReserveKeys(sender, &r.parsed)
	sender.close()
	r.replies = replies
	return err
}

// setCoordinator sets the partition of a request whose keys are in several. highest is the largest number
// among them.
func (r *request) setCoordinator(m *clusterkit.Map, highest int) error {
	if r.parsed.Calls {
		return api.Errorf(api.CodeBadRequest, "commands: the keys of a call must have the same {tag}")
	}
	r.partition = coordinatedRequest{r}.chooseCoordinator(m, highest)
	return nil
}

// chooseCoordinator returns the coordinator partition, which is the highest if nothing speaks for another one.
//
// The keys in that partition need no locks. So if many transactions use one hot key, such as the account of a
// shop, its partition is the best choice: they then share commits, and do not wait for each other's locks.
func (r coordinatedRequest) chooseCoordinator(m *clusterkit.Map, highest int) int {
	rt := r.router
	// A write with a request ID leaves its idempotency record in the coordinator partition, where a retry must
	// find it. So every node chooses the same partition for it, whatever the load.
	if r.plan.Writes && r.parsed.ID != nil {
		return highest
	}
	// staysHere says whether to prefer a partition that this node leads. For a read, that saves a round
	// trip, and any partition is as good, because nothing is stored there. A request that another node has
	// forwarded needs such a partition, because it may not be forwarded again.
	staysHere := !r.plan.Writes || r.elsewhere == Reject
	counts := r.plan.Writes && len(r.plan.Keys) <= maxCountedKeys

	best := candidate{partition: -1}
	for _, key := range r.plan.Keys {
		partition := int(rt.partitionOf(key))
		choice := candidate{
			local:     staysHere && m.Partitions[partition].Primary == rt.id,
			hot:       counts && rt.hotKeys.count(key, r.start),
			partition: partition,
		}
		if choice.beats(best) {
			best = choice
		}
	}
	if !best.local && staysHere {
		return highest
	}
	return best.partition
}

// candidate is a partition that could be the coordinator. One that this node leads is best, then one with a hot
// key, and then the highest.
type candidate struct {
	local, hot bool
	partition  int
}

func (a candidate) beats(b candidate) bool {
	switch {
	case a.local != b.local:
		return a.local
	case a.hot != b.hot:
		return a.hot
	default:
		return a.partition > b.partition
	}
}
