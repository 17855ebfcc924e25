package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// corrupted is the health of a partition whose replicas are all in sync, but not all intact.
const corrupted client.Health = "corrupted"

// healthOf is [client.Status.Health], and also considers the corruption that nodes warn of.
func healthOf(s *client.Status, p client.Partition) client.Health {
	reportsCorruption := func(w api.Warning) bool {
		return strings.HasPrefix(w.Message, "the replica of "+p.ID+" is corrupted")
	}
	health := s.Health(p)
	if health == client.Healthy && slices.ContainsFunc(s.Warnings, reportsCorruption) {
		return corrupted
	}
	return health
}

// corruption returns ErrUnhealthy if a partition is corrupted. Like [lostWrites], it is no part of [diagnose].
func corruption(s *client.Status) error {
	for _, p := range s.Partitions {
		if healthOf(s, p) == corrupted {
			return fmt.Errorf("%w: %s has a corrupted replica: see kvctl partition verify %s", session.ErrUnhealthy, p.ID, p.ID)
		}
	}
	return nil
}
