package engine

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// A restarted primary waits for absent in-sync replicas, because its own disk may have lost writes. A clean
// shutdown makes that unnecessary: the node records where its complete logs end, and the next process checks
// that they still do. A disk snapshot of a running node has no valid record.

const shutdownFile = "clean-shutdown"

// shutdownRecord is the content of the shutdownFile, in JSON.
type shutdownRecord struct {
	// Session is the last one that the node has used. The record is valid only for the process that opens the
	// next session, so it needs no deletion, and an outdated one that is restored has no effect.
	Session uint64 `json:"session"`
	// LogEnds has the last durable LSN of each replica that had all the entries which it acknowledged.
	LogEnds map[uint32]uint64 `json:"log_ends"`
}

// cleanShutdown is what a node knows about its last shutdown and its next one.
type cleanShutdown struct {
	// last has only the partitions whose logs were recovered in full.
	last    shutdownRecord
	planned atomic.Bool
}

// PlanShutdown announces that the node is about to be closed in an orderly way. After its next start, it
// then serves without waiting for the logs of nodes that stay down.
func (n *Node) PlanShutdown() { n.shutdown.planned.Store(true) }

// readShutdownRecord follows the recovery of the replicas. An unreadable record counts as a crash.
func (n *Node) readShutdownRecord() {
	var record shutdownRecord
	text, err := os.ReadFile(filepath.Join(n.dir, shutdownFile))
	if err != nil || json.Unmarshal(text, &record) != nil {
		return
	}
	for id, end := range record.LogEnds {
		if r := n.Replica(id); r == nil || r.lastPosition().LSN < end {
			delete(record.LogEnds, id)
		}
	}
	n.shutdown.last = record
}

// covers reports whether the last shutdown vouches for a log, in a process that began with this session.
func (c *cleanShutdown) covers(id uint32, firstSession uint64) bool {
	_, complete := c.last.LogEnds[id]
	return complete && firstSession == c.last.Session+1
}

// writeShutdownRecord is called when the replicas can acknowledge nothing more.
func (n *Node) writeShutdownRecord() {
	session := n.cluster.Self().Incarnation
	if !n.shutdown.planned.Load() || n.Failure() != nil || session == 0 {
		return
	}
	firstSession := n.session
	if firstSession == 0 {
		firstSession = session // the process never had a quorum, and passes the last record on
	}
	record := shutdownRecord{Session: session, LogEnds: map[uint32]uint64{}}
	for _, r := range n.allReplicas() {
		r.mu.Lock()
		end, proven := r.sm.DurableEnd()
		r.mu.Unlock()
		if !r.lost.Load() && (proven || n.shutdown.covers(r.id, firstSession)) {
			record.LogEnds[r.id] = end
		}
	}
	err := durablefs.ReplaceFile(filepath.Join(n.dir, shutdownFile), func(w io.Writer) error {
		return json.NewEncoder(w).Encode(record)
	})
	if err != nil {
		n.log.Warn("cannot record the clean shutdown; the next start may wait for nodes that are down", "err", err)
	}
}
