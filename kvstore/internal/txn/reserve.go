package txn

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// reservation gives one client priority on a key for about a second: other writers of the key wait.
// It keeps an optimistic transaction from starving. For example, a client whose EXEC has failed
// several times in a row reserves the keys at its next WATCH, so that they stay unchanged until its
// EXEC.
//
// A reservation is only in the memory of the primary, and a failover ends it. That is safe, because
// the client's transaction still checks that its keys are unchanged.
type reservation struct {
	// owner is the [command.Request.Owner] of the request that may use the key.
	owner string
	// until is the value of [Table.ticks] at which the reservation ends if its owner has not used it.
	until uint64
}

// ReserveKeys executes a request that [command.Request.Reserves]: it makes a [reservation] for each
// key. It goes through the partitions in ascending order, as a coordinator does when it waits for
// locks, so that there is no deadlock. It may wait long in each. So it renews the earlier
// reservations at the end, because they may be about to expire.
func ReserveKeys(cluster Cluster, request *command.Request) ([]message.Reply, error) {
	parts, err := divide(cluster, command.NewGroup(request))
	if err != nil {
		return nil, err
	}
	steps := make([]*Step, len(parts))
	for i, p := range parts {
		steps[i] = newStep(Reserve, p.partition, ID{}, p.wants, 0, nil)
		steps[i].owner = request.Owner()
		cluster.Do(steps[i])
		if steps[i].Err != nil {
			return nil, steps[i].Err
		}
	}
	cluster.Do(steps[:len(steps)-1]...)
	return request.Reserved(), nil
}

func (t *Table) reserve(keys [][]byte, owner string) {
	for _, key := range keys {
		t.reserved[string(key)] = reservation{owner: owner, until: t.ticks + reserveTicks}
	}
	t.contended.Store(true)
}

// HasReserved reports whether a group is a single request whose client holds a [reservation] for
// one of its keys in this partition.
func (t *Table) HasReserved(requests *command.Group) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.reserved) == 0 {
		return false
	}
	owner := requests.Owner()
	if owner == "" {
		return false
	}
	return slices.ContainsFunc(requests.Keys, func(key []byte) bool { return t.reserved[string(key)].owner == owner })
}

// unreserve removes the reservations for which ends returns true, and wakes the waiters for their
// keys. It does so in the order of the keys, not in the random order of the map, so that a run of
// the simulator can be repeated exactly.
func (t *Table) unreserve(ends func(reservation) bool) {
	var keys []string
	for key, r := range t.reserved {
		if ends(r) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys {
		delete(t.reserved, key)
		t.wake([]byte(key))
	}
	t.changed()
}
