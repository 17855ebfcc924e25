package resp

import (
	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// usesFollowers reports whether CLUSTER SLOTS tells the client about followers, so that it can send reads
// there.
//
// In Redis, a node is either a master or a replica. Here, each node is both, and not every library can
// bear that. redis-py would take a node for a replica only, and leave its keys out of SCAN and FLUSHALL. So
// followers are listed only for go-redis, and only after READONLY.
func usesFollowers(c *client, v view) bool {
	return c.caller.ReadsFollowers && c.arrival.GoRedis && !v.OneShard
}

// slotsWithFollowers returns the slots of each partition, with its primary and then its in-sync followers.
func (v view) slotsWithFollowers(m *clusterkit.Map, primaryOf PrimaryFunc) reply {
	all := message.List()
	for i := range m.Partitions {
		p := &m.Partitions[i]
		primary := primaryOf(m, p)
		if primary == nil {
			continue
		}
		entry := replyOf(firstSlot(i, len(m.Partitions)), firstSlot(i+1, len(m.Partitions))-1, v.address(primary))
		for _, member := range p.InSync {
			follower := m.Node(member.Node)
			if follower != primary && m.Present(member) && v.Endpoint(follower).Port != 0 {
				entry.Items = append(entry.Items, v.address(follower))
			}
		}
		all.Items = append(all.Items, entry)
	}
	return all
}
