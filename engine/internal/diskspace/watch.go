package diskspace

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// interval is how often the node looks at its free space.
const interval = 250 * time.Millisecond

// Options configures a [Watch]. All fields are required.
type Options struct {
	// Self is the ID of this node, and Dir its directory.
	Self, Dir string
	// Map returns the latest map, or nil.
	Map func() *clusterkit.Map
	// Free returns the free bytes on the disk.
	Free func() (uint64, error)
	// SaveSpace is called after each measurement, with true while the disk is almost full.
	SaveSpace func(bool)
	Client    *peer.Client
	Logger    *slog.Logger
}

// Watch is what a node knows about its disk and those of the others.
type Watch struct {
	opts Options
	free atomic.Uint64

	// current is replaced and never changed, so reading it takes no lock.
	current atomic.Pointer[rooms]
	// mu orders the changes of current. reported has the time of each report in it.
	mu       sync.Mutex
	reported map[string]time.Time
}

// NewWatch returns a watch that knows of no full disk.
func NewWatch(opts Options) *Watch {
	return &Watch{opts: opts, reported: map[string]time.Time{}}
}

// Run keeps the room of this node up to date until the context ends.
func (w *Watch) Run(ctx context.Context) {
	var reports sync.WaitGroup
	defer reports.Wait()
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		before := w.Room()
		room := w.measure(before)
		w.record(w.opts.Self, room)
		switch {
		case room > before:
			w.opts.Logger.Error(w.Warnings()[0])
		case room < before && room == ForData:
			w.opts.Logger.Info("the disk has space again: this node accepts data", "free", w.free.Load())
		}
		w.opts.SaveSpace(room > ForData)
		if max(room, before) > ForData {
			w.report(ctx, &reports, room)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// measure returns the room of this node's disk, given the one that it had before.
func (w *Watch) measure(before Room) Room {
	free, err := w.opts.Free()
	if err != nil {
		return before // the next write finds that the disk fails
	}
	w.free.Store(free)
	return before.next(free)
}

// Room returns the room of this node.
func (w *Watch) Room() Room { return w.RoomOf(w.opts.Self) }

// RoomOf returns the room of a node. It is ForData unless the node has reported less.
func (w *Watch) RoomOf(node string) Room { return w.rooms()[node] }

// Check returns an error that names the disks if a partition has no room for an entry.
func (w *Watch) Check(partition uint32, need Room) error {
	known := w.rooms()
	if len(known) == 0 {
		return nil
	}
	m := w.opts.Map()
	if m == nil {
		return nil // no replica serves
	}
	return known.check(m, &m.Partitions[partition], need)
}

// Refuses reports whether this node's replica of a partition refuses entries with data.
func (w *Watch) Refuses(m *clusterkit.Map, p *clusterkit.Partition) bool {
	return w.rooms().refuses(m, p, w.opts.Self)
}

// Warnings describes the disk of this node if it is almost full.
func (w *Watch) Warnings() []string {
	fix := "delete data, enlarge the disk or add a node"
	switch w.Room() {
	case ForData:
		return nil
	case NoRoom:
		fix = fmt.Sprintf("remove other files or enlarge the disk; deletions need %d MiB", (deleteReserve+spaceMargin)>>20)
	}
	return []string{fmt.Sprintf("the disk is almost full: %d MiB are free for %s, and writes resume at %d MiB: %s",
		w.free.Load()>>20, w.opts.Dir, (WriteReserve+spaceMargin)>>20, fix)}
}
