package txn

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// reservation gives the request with one ID priority on a key, until a tick.
type reservation struct {
	owner string
	until uint64
}

// ReserveKeys executes a request that [command.Request.Reserves]. It reserves the keys in the order in
// which locks are taken. Then it renews all, because the first ones may be about to end.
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

// HasReserved reports whether the only request of a group has reserved one of its keys in this partition.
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

// unreserve ends some reservations. It wakes the waiters in the order of the keys, so that a
// simulation can be repeated.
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
