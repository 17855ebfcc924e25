package clustertest

import (
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// Disk is the disk on which a store keeps its log and its larger values. It stays the same when
// the node restarts. It has no effect on Raft's files, nor on those of an application.
type Disk struct{ disk *testdisk.Disk }

// Disk returns the disk of a node.
func (c *Cluster) Disk(id string) Disk {
	c.tb.Helper()
	return Disk{c.member(id).disk}
}

// SetDelay sets the time that each write of the log takes. Until that time is over,
// [Cluster.PowerOff] loses the write. Default 0.
func (d Disk) SetDelay(delay time.Duration) { d.disk.SetDelay(delay) }

// SetFree sets the free space that the disk reports. With 0, it reports plenty.
func (d Disk) SetFree(bytes uint64) { d.disk.SetFree(bytes) }

// Fail makes each write return err. nil repairs the disk.
func (d Disk) Fail(err error) { d.disk.FailWrites(err) }
