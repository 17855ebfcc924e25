package virtual

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// takeDisk returns a node that will lose its data.
func (e *episode) takeDisk() string {
	e.lossy = true
	return e.take()
}

// startWithoutVolume runs a node with an empty directory for a while, and then with its own again.
func startWithoutVolume(e *episode) {
	id := e.takeDisk()
	e.logs.damaged.Store(true)
	dir := e.otherDir(id)
	e.now("restart "+e.name(id)+" without its volume", func() {
		e.kill(id)
		e.nextStart[id] = func(o *clusterkit.Options) { o.DataDir = dir }
		e.restart(id)
	})
	e.later("restart "+id+" with its volume", func() {
		e.kill(id)
		e.restart(id)
	})
}

// damageOnlyCopy damages a log that no other node has. The node must refuse it, and leave it as it is.
func damageOnlyCopy(e *episode) {
	id := e.takeDisk()
	e.logs.damaged.Store(true) // a node without copies starts, and reports the damage
	e.now("stop "+e.name(id)+", and damage each sector of its log", func() { e.cluster.Stop(id) })
	repair := e.flipBits(id, allSectors)
	e.later("start "+id, func() {
		if err := e.cluster.TryRestart(id); err != nil {
			e.story.tell("%s refuses its log, and gets the intact one back", id)
			repair()
			e.restart(id)
		}
	})
}

const allSectors = 1 << 30

// flipBits flips a bit in each of the last written sectors of a node's log. repair flips them back.
func (e *episode) flipBits(id string, sectors int) (repair func()) {
	segments, err := filepath.Glob(filepath.Join(e.cluster.Dir(id), "kv", "log", "*.wal"))
	if err != nil {
		e.t.Fatal(err)
	}
	offsets := map[string][]int64{}
	for _, name := range segments {
		offsets[name], err = writtenSectors(name, sectors)
		if err != nil {
			e.t.Fatal(err)
		}
	}
	flip := func() {
		for name, at := range offsets {
			if err := flipAt(name, at); err != nil {
				e.t.Fatal(err)
			}
		}
	}
	flip()
	return flip
}

// writtenSectors returns the offsets of the last sectors before the zeros at the end of a file.
func writtenSectors(name string, sectors int) (offsets []int64, err error) {
	content, err := os.ReadFile(name)
	end := int64(len(bytes.TrimRight(content, "\x00")))
	for at := durablefs.Align(end) - durablefs.Sector; at >= 0 && len(offsets) < sectors; at -= durablefs.Sector {
		offsets = append(offsets, at)
	}
	return offsets, err
}

func flipAt(name string, offsets []int64) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	var b [1]byte
	for _, at := range offsets {
		_, readErr := f.ReadAt(b[:], at)
		b[0] ^= 1
		_, writeErr := f.WriteAt(b[:], at)
		err = errors.Join(err, readErr, writeErr)
	}
	return errors.Join(err, f.Close())
}

// slowDisk lasts until the end of the episode restores all disks.
func slowDisk(e *episode) {
	id := e.anyNode()
	e.strike("slow-disk:delay="+oneOf(e.rng, "50ms", "300ms", "2s"), id)
}
