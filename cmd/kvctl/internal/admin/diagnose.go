package admin

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// diagnose returns ErrUnhealthy with the reason if the cluster has no leader, a
// link is cut, a node is down, a partition accepts no writes, or a copy is missing.
func diagnose(s *client.Status) error {
	if s.Leader == "" {
		return fmt.Errorf("%w: the control plane has no leader", session.ErrUnhealthy)
	}
	if err := badNetwork(s, "the network is cut"); err != nil {
		return err
	}
	for _, n := range s.Nodes {
		if !n.Alive {
			return cmp.Or(badNetwork(s, "the network of "+n.ID+" "), fmt.Errorf("%w: %s is down", session.ErrUnhealthy, n.ID))
		}
	}
	var underReplicated []client.Partition
	for _, p := range s.Partitions {
		switch s.Health(p) {
		case client.Unavailable:
			reason := cmp.Or(p.Blocked, fmt.Sprintf("it has no live primary, or fewer than %d in-sync replicas", s.MinInSync))
			return fmt.Errorf("%w: %s accepts no writes: %s", session.ErrUnhealthy, p.ID, reason)
		case client.UnderReplicated:
			underReplicated = append(underReplicated, p)
		}
	}
	if len(underReplicated) == 0 {
		return slowDisk(s)
	}
	return cmp.Or(slowDisk(s), badNetwork(s, "the network is slow"), degradedNode(s), tooFewReplicas(s, underReplicated))
}

// tooFewReplicas returns the error for under-replicated partitions. It is [pending] if all of them
// are getting their replicas.
func tooFewReplicas(s *client.Status, partitions []client.Partition) error {
	for _, p := range partitions {
		if isGettingReplicas(s, p) {
			continue
		}
		err := fmt.Errorf("%w: %s has only %d in-sync replicas", session.ErrUnhealthy, p.ID, len(p.InSync))
		if stuck := stuckMigrations(s.Warnings); stuck != "" {
			return fmt.Errorf("%w, and %s", err, stuck)
		}
		return err
	}
	p := partitions[0]
	return pendingf("the cluster is rebalancing: %s has only %d in-sync replicas until its migration ends", p.ID, len(p.InSync))
}

// slowDisk returns ErrUnhealthy if a node warns that its disk is slow. That is also the reason
// why its copies are not in sync.
func slowDisk(s *client.Status) error {
	for _, w := range s.Warnings {
		if slow := "the disk of " + w.Node + " is slow"; strings.HasPrefix(w.Message, slow) {
			return fmt.Errorf("%w: %s", session.ErrUnhealthy, slow)
		}
	}
	return nil
}

// degradedNode returns ErrUnhealthy if a node is degraded. [diagnose] uses it only to explain missing
// replicas, so that kvctl cluster wait returns if all partitions have theirs.
func degradedNode(s *client.Status) error {
	for _, n := range s.Nodes {
		if n.Degraded != "" {
			return fmt.Errorf("%w: %s is degraded (%s)", session.ErrUnhealthy, n.ID, n.Degraded)
		}
	}
	return nil
}

// badNetwork returns ErrUnhealthy with the first sentence of a warning about links, if one begins
// with these words.
func badNetwork(s *client.Status, words string) error {
	for _, w := range s.Warnings {
		if w.Cluster && strings.HasPrefix(w.Message, words) {
			problem, _, _ := strings.Cut(w.Message, ". ")
			return fmt.Errorf("%w: %s", session.ErrUnhealthy, problem)
		}
	}
	return nil
}

// lostWrites returns ErrUnhealthy if a node has acknowledged writes in its quarantine. It is no part of
// [diagnose], because only an operator can end this state, and kvctl cluster wait would never return.
func lostWrites(s *client.Status) error {
	for _, w := range s.Warnings {
		if reportsLostWrites(w) {
			return fmt.Errorf("%w: %s has acknowledged writes that the cluster has lost: see kvctl quarantine ls", session.ErrUnhealthy, w.Node)
		}
	}
	return nil
}

func reportsLostWrites(w api.Warning) bool {
	return strings.HasPrefix(w.Message, "acknowledged writes were lost")
}
