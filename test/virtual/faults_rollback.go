package virtual

import (
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// rollBackDisk restores a node from a snapshot of its volume, which lacks the latest writes.
func rollBackDisk(e *episode) {
	id := e.takeDisk()
	image := e.snapshotVolume(id)
	<-time.After(between(e.rng, 0, 2*time.Second))
	e.strikeUntilEnd("kill", id)
	e.restoreVolume(id, image)
}

// snapshotVolume copies the directory of a running node, and sometimes restarts the node. The
// control plane can detect the restore only if the node has restarted since the snapshot.
func (e *episode) snapshotVolume(id string) *testdisk.Image {
	switch e.rng.IntN(6) {
	case 0:
		e.now("stop "+e.name(id), func() { e.cluster.Stop(id) })
	case 1:
		e.strike("kill", id)
	}
	e.story.tell("take a snapshot of the volume of %s", id)
	synctest.Wait() // the node now changes no files, so the snapshot is atomic
	image, err := testdisk.TakeImage(e.cluster.Dir(id))
	if err != nil {
		e.t.Fatal(err)
	}
	if e.cluster.Node(id) == nil {
		e.now("start "+id, func() { e.restart(id) })
	}
	return image
}

// restoreVolume replaces the directory of a node that is down.
func (e *episode) restoreVolume(id string, image *testdisk.Image) {
	e.story.tell("restore the volume of %s from its snapshot", id)
	e.logs.damaged.Store(true)
	e.cluster.Wipe(id)
	if err := image.Restore(); err != nil {
		e.t.Fatal(err)
	}
}
