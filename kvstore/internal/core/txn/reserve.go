package txn

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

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
