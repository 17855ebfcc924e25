package state

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// maxBranches limits the branches that the map keeps for one partition.
const maxBranches = 4

// versionsPerTerm ties the version of a branch to the Raft term. A quorum that returns from older disks
// has forgotten some versions, and the incarnations that they numbered. It skips terms, so
// the branch gets a version above all of these.
const versionsPerTerm = 1000

// recordBranch adds a branch to a partition whose in-sync set has just changed. Before protocol 6 it does
// nothing, like the nodes that do not know branches.
func (e *edit) recordBranch(i int, branch topology.Branch, term uint64) {
	if e.base.Protocol < protocol.Branches {
		return
	}
	p := e.partition(i)
	p.Version = max(p.Version, term*versionsPerTerm)
	branch.Epoch = p.Epoch
	branch.Version = p.Version
	p.Members = slices.Clone(p.Members)
	for j, member := range p.Members {
		if !p.IsInSync(member) && !slices.Contains(branch.Compared, member) {
			p.Members[j].Incarnation = p.Version
		}
	}
	p.Branches = append(slices.Clone(p.Branches), branch)
	if len(p.Branches) > maxBranches {
		j := firstToMerge(p.Branches)
		p.Branches = slices.Replace(p.Branches, j, j+2, mergeBranches(p.Branches[j], p.Branches[j+1]))
	}
}

// markFollowed records in the last branch that the in-sync set has gained a replica that was not compared.
func markFollowed(p *topology.Partition) {
	last := len(p.Branches) - 1
	if last < 0 || p.Branches[last].Followed || containsAll(p.Branches[last].Compared, p.InSync) {
		return
	}
	p.Branches = slices.Clone(p.Branches)
	p.Branches[last].Followed = true
}

// firstToMerge returns the index of a branch to merge with the next. It prefers two between which no
// replica has returned or left, because every replica has missed both or neither. So a node that is away
// for any number of restarts still finds the exact point at which it has diverged.
func firstToMerge(branches []topology.Branch) int {
	for i, next := range branches[1:] {
		if !branches[i].Followed && containsAll(next.Compared, branches[i].Compared) {
			return i
		}
	}
	return 0
}

func containsAll(set, members []topology.Member) bool {
	return !slices.ContainsFunc(members, func(m topology.Member) bool { return !slices.Contains(set, m) })
}

// mergeBranches returns one branch that stands for two. It applies to every replica that has missed the
// later one, and has the shorter of the two logs. So a node that was away for both may preserve more
// than necessary, but never less.
func mergeBranches(earlier, later topology.Branch) topology.Branch {
	merged := later
	merged.Merged = true
	merged.Unconfirmed = earlier.Unconfirmed || later.Unconfirmed
	order := cmp.Or(cmp.Compare(earlier.LastEpoch, later.LastEpoch), cmp.Compare(earlier.LastLSN, later.LastLSN))
	if order < 0 {
		merged.Epoch = earlier.Epoch
		merged.LastEpoch = earlier.LastEpoch
		merged.LastLSN = earlier.LastLSN
	}
	return merged
}
