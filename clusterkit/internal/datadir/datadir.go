// Package datadir keeps the identity of a node in its data directory, and locks the
// directory.
package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"
	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Identity is the content of clusterkit.json: what a data directory knows about its
// node.
type Identity struct {
	// Format names the format of the whole directory. Update sets it.
	Format int    `json:"format"`
	NodeID string `json:"node_id"`
	// Store is a random ID of the data directory. It is part of the Raft ID, and
	// identifies the application's data unless they are volatile.
	Store string `json:"store"`
	// ClusterUUID is "" until the node knows its cluster.
	ClusterUUID string `json:"cluster_uuid,omitempty"`
	// Founder is true on the node that created the cluster. After a crash, it finishes
	// the creation.
	Founder bool `json:"founder,omitempty"`
	// Config is that of the cluster, or nil while it is unknown.
	Config *topology.Config `json:"config,omitempty"`
	// Protocol is the protocol version of the cluster, or 0 while it is unknown. The
	// directory may contain data in the formats of this version.
	Protocol int `json:"protocol,omitempty"`
	// Incarnation is the highest one that this node may have used for a session.
	Incarnation uint64 `json:"incarnation"`
	// Processes are the IDs of the process that opened the last confirmed session, and
	// of those that have tried since. The cluster compares them with the last session
	// that it knows: see Register.
	Processes []string `json:"processes,omitempty"`
	// Starts counts the starts of the node, so that other nodes can tell which of its
	// announcements is the newest.
	Starts uint64 `json:"starts"`
	// Forking is the name of a fork that has begun and is not complete.
	Forking string `json:"forking,omitempty"`
	// EpochsAbove is the highest epoch that the original of a fork has used, if the operator named one.
	EpochsAbove uint64 `json:"epochs_above,omitempty"`
	// Recovering are the survivors of a recovery that has begun and is not complete.
	Recovering []string `json:"recovering,omitempty"`
}

// maxProcesses limits the remembered processes. A node that restarts more often without
// finding a leader would be treated like one whose disk was reset.
const maxProcesses = 1000

// Remember returns the processes of the identity, with the given one added.
func (id *Identity) Remember(process string) []string {
	if slices.Contains(id.Processes, process) {
		return id.Processes
	}
	known := append(slices.Clone(id.Processes), process)
	return known[max(0, len(known)-maxProcesses):]
}

// Dir is a data directory that this process has locked. Its methods may be called
// concurrently.
type Dir struct {
	Path string
	lock *os.File

	// id is the identity on disk. The value behind the pointer is immutable, so readers
	// never wait for slow writes.
	id atomic.Pointer[Identity]
	// updates serializes the writes.
	updates sync.Mutex

	converted atomic.Bool
}

// Open creates or opens the directory for the node and locks it. Its
// errors match [fault.ErrDataDir].
func Open(path, nodeID string) (*Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fault.DataDir("%q cannot be created: %w: name another directory or give this user access", path, err)
	}
	if _, err := Read(path); err != nil {
		return nil, err
	}
	lock, err := lockFile(filepath.Join(path, "clusterkit.lock"))
	if err != nil {
		return nil, err
	}
	d := &Dir{Path: path, lock: lock}
	d.id.Store(&Identity{})
	if err := d.load(nodeID); err != nil {
		_ = lock.Close()
		return nil, err
	}
	return d, nil
}

// OpenExisting is like [Open] for the directory of any node. It creates no directory.
func OpenExisting(path string) (*Dir, error) {
	if path == "" || !Exists(path) {
		return nil, fault.DataDir("%q has no clusterkit.json: name the data directory of one node", path)
	}
	return Open(path, anyNode)
}

// anyNode is a node ID that matches all others.
const anyNode = ""

// Exists reports whether path may contain the data of a node. It is true if the
// path cannot be read, so that opening it returns the reason.
func Exists(path string) bool {
	_, err := os.Stat((&Dir{Path: path}).identityFile())
	return !errors.Is(err, fs.ErrNotExist)
}

func lockFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fault.DataDir("%q cannot be opened: %w: name another directory or give this user access", path, err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fault.DataDir("%q is in use by another process: stop it, or name another directory", filepath.Dir(path))
		}
		return nil, fault.DataDir("%q cannot be locked: %w: use a local file system", path, err)
	}
	return f, nil
}

func (d *Dir) load(nodeID string) error {
	id, err := Read(d.Path) // it may have changed before the lock was taken
	switch {
	case err != nil:
		return err
	case id.Store == "":
		err = d.Update(func(id *Identity) { *id = Identity{NodeID: nodeID, Store: uuid.NewString()} })
	case id.NodeID != nodeID && nodeID != anyNode:
		return errOtherNode(d.Path, id.NodeID, nodeID)
	default:
		d.id.Store(&id)
	}
	return errors.Join(err, d.loadConverted())
}

// Identity returns a copy of the identity on disk. It does not block.
func (d *Dir) Identity() Identity { return *d.id.Load() }

// Update changes the identity. If it returns nil, the change is on disk. Otherwise
// nothing has changed.
func (d *Dir) Update(change func(*Identity)) error {
	d.updates.Lock()
	defer d.updates.Unlock()
	next := d.Identity()
	change(&next)
	next.Format = max(firstFormat, next.Protocol)
	data, err := json.MarshalIndent(next, "", "  ")
	if err != nil {
		return err
	}
	if err := durablefs.WriteFile(d.identityFile(), append(data, '\n')); err != nil {
		return fault.DataDir("%q cannot be written: %w: check free space and access", d.identityFile(), err)
	}
	d.id.Store(&next)
	return nil
}

func (d *Dir) identityFile() string { return filepath.Join(d.Path, "clusterkit.json") }

// RaftDir returns the directory for Raft.
func (d *Dir) RaftDir() string { return filepath.Join(d.Path, "raft") }

// Close releases the directory for other processes.
func (d *Dir) Close() error { return d.lock.Close() }
