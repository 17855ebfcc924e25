package replicatedreader

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/quarantine"
	"github.com/skshohagmiah/clusterkit/engine/wal"
)

// leaveOut is the fix for a directory that cannot be used.
const leaveOut = "leave this directory out, and Read checks whether the others have all data"

// node is the directory of one stopped node.
type node struct {
	dataDir string
	// lock keeps the node from starting.
	lock *os.File
	// controlDir is a temporary copy of the node's identity and Raft log. Raft writes to a directory that it opens.
	controlDir string
	// alone describes the node's last map. Its Lost are all other nodes.
	alone *clusterkit.Recovery
	log   *wal.Reader
	// assigned has the partitions of which the node holds a replica. The log also remembers former ones.
	assigned map[uint32]bool
}

// open locks and verifies the directory. The caller must call close, also after an error.
func (n *node) open() (err error) {
	if _, err := os.Stat(n.dataDir); err != nil {
		return fmt.Errorf("%w: name the DataDir of a node", err)
	}
	if _, err := os.Stat(n.path()); err != nil {
		return fmt.Errorf("it has no data of package replicated: name the DataDir of a node: %w", err)
	}
	if err := n.lockDir(); err != nil {
		return err
	}
	if err := n.copyControlFiles(); err != nil {
		return fmt.Errorf("cannot copy its cluster map (%w): the reader needs the whole DataDir", err)
	}
	n.alone, err = clusterkit.PlanRecovery(n.controlDir)
	if err != nil {
		return fmt.Errorf("cannot read a copy of its cluster map (%w): %s", err, leaveOut)
	}
	n.log, err = engine.OpenStoppedLog(n.path())
	if loss, ok := errors.AsType[*wal.LossError](err); ok { // its own fix would give up the writes
		return fmt.Errorf("%w: %s has lost acknowledged writes (%s): copy it again, or %s", wal.ErrCorrupt, loss.Dir, loss.Reason, leaveOut)
	}
	if err != nil {
		return fmt.Errorf("%w: %s", err, leaveOut)
	}
	n.assigned = map[uint32]bool{}
	for id, p := range n.log.Partitions {
		state, err := partition.DecodeState(p.State)
		if err != nil && len(p.State) > 0 {
			return fmt.Errorf("partition-%d: %w", id, err)
		}
		n.assigned[id] = state.Incarnation != 0 || p.Last.LSN > 0
	}
	return n.checkQuarantine()
}

func (n *node) lockDir() (err error) {
	n.lock, err = os.Open(filepath.Join(n.dataDir, "clusterkit.lock"))
	if errors.Is(err, os.ErrNotExist) {
		return nil // a copy may lack the empty file, but the directory of a running node has it
	}
	if err != nil {
		return err
	}
	if err := unix.Flock(int(n.lock.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		return fmt.Errorf("it cannot be locked (%w): stop its node", err)
	}
	return nil
}

func (n *node) copyControlFiles() (err error) {
	n.controlDir, err = os.MkdirTemp("", "replicatedreader-")
	if err != nil {
		return err
	}
	for _, name := range []string{"clusterkit.json", "clusterkit-recovery.json"} {
		content, err := os.ReadFile(filepath.Join(n.dataDir, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(n.controlDir, name), content, 0o600)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return os.CopyFS(filepath.Join(n.controlDir, "raft"), os.DirFS(filepath.Join(n.dataDir, "raft")))
}

// checkQuarantine returns an error if the node has set aside commands that were acknowledged.
func (n *node) checkQuarantine() error {
	dir, err := quarantine.Inspect(n.path("quarantine"))
	if err != nil {
		return err
	}
	if dir.Count(quarantine.Certain) > 0 {
		return fmt.Errorf("the cluster has continued without acknowledged commands, which are in %s: "+
			"to read the data without them, move that folder away", n.path("quarantine"))
	}
	return nil
}

// path returns the path of a file of package replicated.
func (n *node) path(names ...string) string {
	return filepath.Join(n.dataDir, "replicated", filepath.Join(names...))
}

func (n *node) close() (err error) {
	if n.log != nil {
		err = n.log.Close()
	}
	if n.lock != nil {
		err = errors.Join(err, n.lock.Close())
	}
	return errors.Join(err, os.RemoveAll(n.controlDir)) // which accepts ""
}
