package admin

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// This file tells a normal rebalance from trouble.

// pending is the error for a state that the cluster has not reached yet, although nothing need be
// wrong. It has the exit code of [session.ErrUnhealthy], so that scripts wait, but not its words.
type pending string

func (p pending) Error() string { return string(p) }

func (pending) Is(target error) bool { return target == session.ErrUnhealthy }

func pendingf(format string, args ...any) error { return pending(fmt.Sprintf(format, args...)) }

var (
	stuckWarning = regexp.MustCompile(`^\d+ migrations? to \S+ (is|are) stuck`)
	// replicaWarning matches the other warnings that explain why a replica is not in sync.
	replicaWarning = regexp.MustCompile(`^the (hook|replica of) `)
)

// stuckMigrations returns the count and the node of each warning of stuck migrations, or "".
func stuckMigrations(warnings []api.Warning) string {
	var all []string
	for _, w := range warnings {
		if words := stuckWarning.FindString(w.Message); words != "" {
			all = append(all, words)
		}
	}
	return strings.Join(all, ", ")
}

// missingReplicas returns the nodes on which a partition has a planned replica that is not in sync.
func missingReplicas(p client.Partition) []string {
	return slices.DeleteFunc(slices.Clone(p.Desired), func(id string) bool {
		return slices.Contains(p.InSync, client.Member{Node: id})
	})
}

// isMoving reports whether the replicas or the primary of a partition differ from its plan.
func isMoving(p client.Partition) bool {
	if len(p.Desired) == 0 {
		return false
	}
	return len(missingReplicas(p)) > 0 || len(p.Members) > len(p.Desired) || p.Primary != p.Desired[0]
}

// canCatchUp reports whether nothing is known that keeps the replicas on a node out of sync.
func canCatchUp(s *client.Status, n client.Node) bool {
	isSilent := n.Answers != nil && !*n.Answers
	lacksSpace := n.Resources != nil && n.Resources.Disk != nil && n.Resources.Disk.Low()
	warns := slices.ContainsFunc(s.Warnings, func(w api.Warning) bool {
		return w.Node == n.ID && (stuckWarning.MatchString(w.Message) || replicaWarning.MatchString(w.Message))
	})
	return n.Alive && n.Degraded == "" && !isSilent && !lacksSpace && !warns
}

// isGettingReplicas reports whether an under-replicated partition only waits for normal migrations,
// for example after a rise of the replication factor.
func isGettingReplicas(s *client.Status, p client.Partition) bool {
	missing := missingReplicas(p)
	isHeldUp := func(n client.Node) bool { return slices.Contains(missing, n.ID) && !canCatchUp(s, n) }
	return len(missing) > 0 && !slices.ContainsFunc(s.Nodes, isHeldUp)
}

// rebalancingNotes count the migrations that wait for each node that is down, and the other partitions
// that have to move.
func rebalancingNotes(s *client.Status) (notes []string) {
	moving := slices.DeleteFunc(slices.Clone(s.Partitions), func(p client.Partition) bool { return !isMoving(p) })
	heldUp := map[string]bool{} // by partition ID
	for _, n := range s.Nodes {
		waiting := 0
		for _, p := range moving {
			if !n.Alive && slices.Contains(missingReplicas(p), n.ID) {
				heldUp[p.ID] = true
				waiting++
			}
		}
		if waiting > 0 {
			notes = append(notes, fmt.Sprintf("%s is down, which holds up %s", n.ID, session.CountOf(waiting, "migration")))
		}
	}
	if others := len(moving) - len(heldUp); others > 0 {
		notes = append(notes, fmt.Sprintf("Rebalancing: %d of %d partitions still have to move (kvctl migration watch follows them)", others, len(s.Partitions)))
	}
	return notes
}
