package virtual

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/durable"
)

// takeDisk returns a node that will lose its data.
func (e *episode) takeDisk() string {
	e.lossy = true
	return e.take()
}

func wipeNode(e *episode) {
	id := e.takeDisk()
	e.now("kill "+e.name(id)+", and empty its disk", func() {
		e.kill(id)
		e.cluster.Wipe(id)
	})
	e.restartLater(id)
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

// damageLog damages the log of a node that has replicas. If it refuses to start, it gets an empty disk.
func damageLog(e *episode) {
	id := e.takeDisk()
	e.logs.damaged.Store(true)
	sectors := oneOf(e.rng, 1, 4, allSectors)
	e.now("kill "+e.name(id)+", and damage the end of its log", func() {
		e.kill(id)
		e.flipBits(id, sectors)
	})
	e.later("start "+id, func() {
		if err := e.cluster.TryRestart(id); err != nil {
			e.story.tell("%s refuses its data, and gets an empty disk", id)
			e.cluster.Wipe(id)
			e.restart(id)
		}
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
	for at := durable.Align(end) - durable.Sector; at >= 0 && len(offsets) < sectors; at -= durable.Sector {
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

// failDisk makes a disk refuse all writes. Its node stops by itself, and is started again later.
func failDisk(e *episode) {
	id := e.take()
	e.logs.damaged.Store(true)
	e.now("the disk of "+e.name(id)+" fails", func() { e.cluster.Disk(id).Fail(syscall.EIO) })
	e.later("repair the disk of "+id+", and restart it", func() {
		e.kill(id)
		e.cluster.Disk(id).Fail(nil)
		e.restart(id)
	})
}

func slowDisk(e *episode) {
	id := e.anyNode()
	delay := oneOf(e.rng, 50*time.Millisecond, 300*time.Millisecond, 2*time.Second)
	e.now(fmt.Sprintf("each write of %s takes %s", e.name(id), delay), func() { e.cluster.Disk(id).SetDelay(delay) })
}

func fillDisk(e *episode) {
	id := e.take()
	e.logs.damaged.Store(true)
	e.now("the disk of "+e.name(id)+" is full", func() { e.cluster.Disk(id).SetFree(1 << 20) })
	e.later("the disk of "+id+" has space again", func() { e.cluster.Disk(id).SetFree(0) })
}
