package engine

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// A quorum with older disks forgets a part of the map's history. This file makes sure that the node then
// still notices which replicas have diverged.

// rejoinFile has the last [clusterkit.Node.RejoinedIn] after which all replicas were quarantined.
const rejoinFile = "rejoined"

// mapHistory is the state of a node for that. Only the reconcile goroutine uses it.
type mapHistory struct {
	// raftTerm is that of the last map that the replicas have followed.
	raftTerm uint64
	// pendingRejoin is the next content of the rejoinFile, or "" if that file is up to date.
	pendingRejoin string
}

// followTerm makes the primaries record branches after an election that may have forgotten Raft entries.
// For example, this node was isolated, and now forms a quorum with a node on an older disk. Their map
// shows this node in sync, although it has missed writes.
func (n *Node) followTerm(m *clusterkit.Map) {
	hasSkipped := n.history.raftTerm != 0 && m.RaftTerm >= n.history.raftTerm+protocol.ForgottenTerms
	n.history.raftTerm = max(n.history.raftTerm, m.RaftTerm)
	if !hasSkipped {
		return
	}
	for _, r := range n.allReplicas() {
		r.do((*partition.Replica).RequireSurvey)
	}
}

// beginRejoin treats all replicas as diverged if the map has lacked this node, because any of their writes
// may be the last copy. Each process does that, until one has saved them all.
func (n *Node) beginRejoin(self *clusterkit.Node) {
	if self.RejoinedIn == 0 {
		return
	}
	rejoin := strconv.FormatUint(self.RejoinedIn, 10)
	finished, _ := os.ReadFile(filepath.Join(n.dir, rejoinFile)) // an error only repeats the quarantine
	if string(finished) == rejoin {
		return
	}
	n.history.pendingRejoin = rejoin
	for _, r := range n.allReplicas() {
		r.divergence.forgotten = true
	}
}

// finishRejoin writes the rejoinFile once no replica waits for its quarantine file.
func (n *Node) finishRejoin() {
	isUnsaved := func(r *Replica) bool {
		d := &r.divergence
		return d.forgotten || d.suspended != nil && !d.suspended.saved.Load()
	}
	if n.history.pendingRejoin == "" || slices.ContainsFunc(n.allReplicas(), isUnsaved) {
		return
	}
	err := durablefs.ReplaceFile(filepath.Join(n.dir, rejoinFile), func(w io.Writer) error {
		_, err := io.WriteString(w, n.history.pendingRejoin)
		return err
	})
	if err == nil { // otherwise the next map causes a retry
		n.history.pendingRejoin = ""
	}
}
