// Package quarantine keeps replicas with writes that the rest of their partition lacks, until an operator
// dismisses them. Each is one file, which nothing changes or deletes automatically.
//
// "Lost writes" in the engine's DESIGN.md says when a replica is quarantined.
package quarantine

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

const fileSuffix = ".replica"

// ErrNotFound is returned for an ID that no quarantined replica has.
var ErrNotFound = errors.New("no such quarantined replica")

// Loss says how likely it is that a client got an acknowledgement for the writes that the partition lacks.
type Loss string

const (
	// Certain means that the replica knows the writes to be committed.
	Certain Loss = "certain"
	// Possible means that the writes were committed if one other disk has lost them.
	Possible Loss = "possible"
	// Unlikely means that the writes were in flight during a crash, unless other disks were restored.
	// The file then usually has only these writes.
	Unlikely Loss = "unlikely"
)

// Replica describes a quarantined replica.
type Replica struct {
	// ID is unique on its node.
	ID        string    `json:"-"`
	Partition uint32    `json:"partition"`
	Time      time.Time `json:"time"`
	Loss      Loss      `json:"loss"`
	// The partition lacks the entries that follow After, through Last.
	After partition.Position `json:"after"`
	Last  partition.Position `json:"last"`
	// Bytes is the size of the file.
	Bytes int64 `json:"-"`
	// Problem says why the file cannot be read, or why it does not exist yet.
	Problem string `json:"-"`
}

// Dir is the quarantine of one node. Its methods may be called concurrently.
type Dir struct {
	path string

	mu       sync.Mutex
	replicas map[string]Replica
}

// Open is [Inspect] for the node that owns the directory. It also deletes unfinished files.
func Open(path string) (*Dir, error) {
	files, _ := os.ReadDir(path) // Inspect reports the error
	for _, f := range files {
		if unfinished, _ := filepath.Match("*"+fileSuffix+".*.tmp", f.Name()); unfinished {
			// A crash has interrupted Save, so the replica itself still exists.
			_ = os.Remove(filepath.Join(path, f.Name()))
		}
	}
	return Inspect(path)
}

// Inspect reads the descriptions of the replicas in a directory, which need not exist. It changes nothing.
func Inspect(path string) (*Dir, error) {
	files, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("quarantine: %w", err)
	}
	d := &Dir{path: path, replicas: map[string]Replica{}}
	for _, f := range files {
		if id, ok := strings.CutSuffix(f.Name(), fileSuffix); ok {
			d.replicas[id] = d.describe(id)
		}
	}
	return d, nil
}

func (d *Dir) file(id string) string { return filepath.Join(d.path, id+fileSuffix) }

// describe reads the header of a file. An unreadable file is listed too, because it may have lost writes.
func (d *Dir) describe(id string) Replica {
	replica, err := readHeader(d.file(id))
	if err != nil {
		replica = Replica{Loss: Possible, Problem: err.Error()}
		_, _ = fmt.Sscanf(id, "partition-%d", &replica.Partition)
	}
	replica.ID = id
	return replica
}

// List returns the replicas, sorted by partition.
func (d *Dir) List() []Replica {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.SortedFunc(maps.Values(d.replicas), func(a, b Replica) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.ID, b.ID))
	})
}

// Count returns how many replicas have one of these losses.
func (d *Dir) Count(losses ...Loss) (count int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, replica := range d.replicas {
		if slices.Contains(losses, replica.Loss) {
			count++
		}
	}
	return count
}

// Get returns the description of a replica, or [ErrNotFound].
func (d *Dir) Get(id string) (Replica, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	replica, ok := d.replicas[id]
	if !ok {
		return Replica{}, ErrNotFound
	}
	return replica, nil
}

// Add lists a replica that [Dir.Save] has yet to write, and returns its ID. The ID depends only on the
// replica's log, so a restart does not quarantine it twice.
func (d *Dir) Add(replica Replica) (id string) {
	replica.ID = fmt.Sprintf("partition-%d-%d.%d", replica.Partition, replica.Last.Epoch, replica.Last.LSN)
	replica.Problem = "its file is being written"
	d.mu.Lock()
	defer d.mu.Unlock()
	if known, ok := d.replicas[replica.ID]; !ok || known.Problem != "" {
		d.replicas[replica.ID] = replica
	}
	return replica.ID
}

// Save writes the file of a listed replica, with the content that fill provides. If it returns nil, the
// file is durable or an operator has dismissed the replica. After an error, the caller can retry.
func (d *Dir) Save(replica Replica, fill func(*Writer) error) error {
	err := durablefs.OS.MkdirAll(d.path)
	if err == nil {
		err = durablefs.ReplaceFile(d.file(replica.ID), func(w io.Writer) error { return writeFile(w, replica, fill) })
	}
	if err == nil {
		replica = d.describe(replica.ID)
	} else {
		replica.Problem = "its file cannot be written: " + err.Error()
	}
	if !d.update(replica) {
		return d.remove(replica.ID)
	}
	if replica.Problem != "" {
		return cmp.Or(err, errors.New(replica.Problem))
	}
	return nil
}

// update replaces the description of a replica, and reports whether the replica is still listed.
func (d *Dir) update(replica Replica) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, listed := d.replicas[replica.ID]
	if listed {
		d.replicas[replica.ID] = replica
	}
	return listed
}

// Dismiss deletes a replica permanently, or returns [ErrNotFound].
func (d *Dir) Dismiss(id string) error {
	replica, err := d.Get(id)
	if err != nil {
		return err
	}
	// The replica leaves the list first, so that a concurrent Save removes its own file.
	d.forget(id)
	if err := d.remove(id); err != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.replicas[id] = replica
		return err
	}
	return nil
}

// ForgetDeleted stops listing the replicas whose files an operator has moved away or deleted.
func (d *Dir) ForgetDeleted() {
	for _, replica := range d.List() {
		if _, err := os.Stat(d.file(replica.ID)); replica.Bytes > 0 && errors.Is(err, fs.ErrNotExist) {
			d.forget(replica.ID)
		}
	}
}

func (d *Dir) forget(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.replicas, id)
}

func (d *Dir) remove(id string) error {
	err := os.Remove(d.file(id))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return durablefs.OS.SyncDir(d.path)
}
