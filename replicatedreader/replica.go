package replicatedreader

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
)

// replica is what one node has of a partition: a snapshot, and a log of commands.
type replica struct {
	node *node
	id   uint32
	log  wal.Recovered
	// start is the latest snapshot that the log continues. It is zero if the log must be replayed from its first entry.
	start snapshot
	// end is the position of the last entry, and committed that of the last one known to be committed.
	end, committed partition.Position
	// unusable says why the state cannot be rebuilt from this replica, or is nil.
	unusable error
}

// inspectReplica finds out how far a replica reaches. It ignores the files of unfinished migrations.
func inspectReplica(n *node, id uint32) *replica {
	r := &replica{node: n, id: id, log: n.log.Partitions[id]}
	r.end = r.log.Last
	r.committed, _ = r.position(max(r.log.Commit, r.log.Base.LSN))
	name := n.path("state", fmt.Sprintf("partition-%d.snapshot", id))

	stored, storedErr := verifySnapshot(name)
	if storedErr == nil && stored.at.LSN >= r.log.Base.LSN {
		r.start = stored
		if r.committed.Before(stored.at) {
			r.committed = stored.at
		}
		if !r.holds(stored.at) {
			// The node has installed another node's snapshot, and ended before it reset its log.
			r.log = wal.Recovered{Base: stored.at, Last: stored.at}
			r.end = stored.at
		}
	}
	// A pending snapshot may include entries that a later primary has replaced, so it counts only if the log has its last one.
	pending, err := verifySnapshot(name + ".pending")
	if err == nil && r.holds(pending.at) && pending.at.LSN >= r.start.at.LSN {
		r.start = pending
	}

	if r.start.at.LSN < r.log.Base.LSN {
		cause := cmp.Or(storedErr, errors.New("the snapshot is outdated"))
		r.unusable = fmt.Errorf("the log begins after entry %d, and %w: %s", r.log.Base.LSN, cause, leaveOut)
	}
	if why, err := os.ReadFile(name + ".damaged"); !errors.Is(err, fs.ErrNotExist) {
		r.unusable = fmt.Errorf("the node has marked its replica as corrupt (%s): %s", why, leaveOut)
	}
	return r
}

// position returns the position of the entry at an LSN, if the log has that entry or begins right after it.
func (r *replica) position(lsn uint64) (at partition.Position, ok bool) {
	if lsn < r.log.Base.LSN || lsn > r.log.Last.LSN {
		return at, false
	}
	at = partition.Position{Epoch: r.log.Base.Epoch, LSN: lsn}
	for _, run := range r.log.Runs {
		if run.First <= lsn {
			at.Epoch = run.Epoch
		}
	}
	return at, true
}

func (r *replica) holds(p partition.Position) bool {
	at, ok := r.position(p.LSN)
	return ok && at == p
}

// mostUpToDate returns the replicas whose last entry has the highest epoch, and then the highest LSN.
// They have every committed entry, as in the engine's survey. The other replicas lag, or end with entries
// that a later primary has replaced. Replicas with fewer commands to replay come first.
func mostUpToDate(replicas []*replica) ([]*replica, error) {
	if len(replicas) == 0 {
		return nil, errors.New("no directory has a replica: name the DataDir of every node")
	}
	best := replicas[0]
	for _, r := range replicas {
		if best.end.Before(r.end) {
			best = r
		}
	}
	var candidates []*replica
	for _, r := range replicas {
		// If disks have lost synced data, the partition may have continued without committed entries.
		if r.committed.LSN >= best.log.Base.LSN && !best.holds(r.committed) {
			return nil, fmt.Errorf("%s has acknowledged commands, and %s has continued without them: "+
				"to read the data without them, leave the first directory out", r.node.dataDir, best.node.dataDir)
		}
		if r.end == best.end {
			candidates = append(candidates, r)
		}
	}
	slices.SortStableFunc(candidates, func(a, b *replica) int { return cmp.Compare(b.start.at.LSN, a.start.at.LSN) })
	return candidates, nil
}
