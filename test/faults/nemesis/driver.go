package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
)

// Driver has the abilities that real processes and nodes on virtual time share.
type Driver interface {
	// Nodes returns the IDs of the nodes.
	Nodes() []string

	// Kill kills the nodes at the same time without a clean shutdown, and returns when they have ended.
	Kill(ctx context.Context, nodes ...string) error
	// CutPower is like Kill, but the nodes may lose data that they have not synced.
	CutPower(ctx context.Context, nodes ...string) error
	// Start starts stopped nodes with the data that they have, and returns when they are live.
	Start(ctx context.Context, nodes ...string) error
	// StartDamaged is like Start for a node that may refuse its data, and then stays down.
	StartDamaged(ctx context.Context, node string) (refused bool, err error)
	// Running reports whether a node's process runs.
	Running(node string) bool
	Pause(nodes ...string) error
	Resume(nodes ...string) error
	// Jump moves the clock of a node forward, or back if by is negative.
	Jump(node string, by time.Duration) error

	// Shape drops, delays or reorders the packets on some links.
	Shape(s cable.Shape, links ...Link) error
	// ClosePorts drops every packet to the ports of a node that other nodes use, also those of
	// clients. The node's own connections still work.
	ClosePorts(node string) error
	// Mend ends the effects of Shape and ClosePorts. It returns how many packets they affected, or [Uncounted].
	Mend() (packets int64)

	// Fill fills the disk of a node, but leaves the given number of bytes free. Free ends that.
	Fill(node string, but int64) error
	Free(node string) error
	// Break makes all further writes and syncs of a node's disk fail. After Repair, the node is down,
	// and its disk works again with the data that had been synced.
	Break(ctx context.Context, node string) error
	Repair(ctx context.Context, node string) error
	// Delay delays each write and sync of a node's disk; 0 ends that. It returns how many
	// calls were delayed since the last Delay, or [Uncounted].
	Delay(node string, by time.Duration) (calls int64, err error)
	// Wipe removes all data of a stopped node.
	Wipe(node string) error
	// Damage flips bits in the data of a stopped node, and describes where. If there is
	// no such data, it returns [ErrNoPlace].
	Damage(node string, part Part, random *rand.Rand) (where string, err error)
}

// Cluster is the driver of real processes. It has what [Run] needs, and the abilities for the
// faults that virtual time lacks.
type Cluster interface {
	Driver
	// Lacks returns why this cluster does not support something, "" if it does.
	Lacks(Means) string
	// Status returns the status of the cluster as a running node sees it.
	Status(ctx context.Context) (*client.Status, error)
	// AwaitInSync waits until all nodes run and every partition has all its copies in sync.
	AwaitInSync(ctx context.Context) error
	// Diagnose describes the state of each node and what it waits for. It helps
	// people to find out why a cluster does not recover.
	Diagnose(ctx context.Context) string

	// Stop asks a node to stop, and returns when it has.
	Stop(ctx context.Context, node string) error
	// Isolate cuts a node off from all other nodes and from all clients. Unite ends that.
	Isolate(node string) error
	Unite(node string) error

	// Join starts a node that does not belong to the cluster, and returns its ID.
	Join(ctx context.Context) (node string, err error)
	// Drain moves all copies off a node, and returns when the node is empty. Undrain allows copies again.
	Drain(ctx context.Context, node string) error
	Undrain(ctx context.Context, node string) error
	// Leave drains a node, removes it from the cluster and stops it.
	Leave(ctx context.Context, node string) error

	// StartAhead starts a stopped node whose clock is ahead, or behind if by is negative.
	StartAhead(ctx context.Context, node string, by time.Duration) error
	// WriteExpiring writes keys that live for an hour. check returns an error unless they have
	// the rest of that hour to live.
	WriteExpiring(ctx context.Context) (check func(context.Context) error, err error)

	// Copy copies all data of a node, as of one moment. Restore gives the stopped node that copy.
	Copy(node string) error
	Restore(node string) error
	// Clone copies the data of the nodes, and starts the copies on other ports. It returns
	// an error unless all of them are refused. No copy runs when it returns.
	Clone(ctx context.Context, nodes ...string) error
	// FailTable writes keys until a primary compacts its tables, and keeps it from creating
	// one of the new ones. It starts the node again if that ends, and describes what
	// happened. It returns an error if one of the keys is lost.
	FailTable(ctx context.Context, node string) (what string, err error)

	// Recover runs kvnode recover on the stopped survivors.
	Recover(ctx context.Context, survivors ...string) error
	// CheckRecovered returns an error unless the running survivors serve the reads of all
	// partitions, and accept writes only where they have enough copies. It also starts a lost
	// node with its old data, which must be refused and end.
	CheckRecovered(ctx context.Context, lost string) error
}

// Uncounted is the result of a driver that does not count packets or calls.
const Uncounted = -1

// Means is something that a fault needs, and that a [Cluster] may lack.
type Means string

// The means.
const (
	Shaping       Means = "shaping"
	Isolating     Means = "isolating"
	Joining       Means = "joining"
	Delaying      Means = "delaying"
	SettingClocks Means = "setting clocks"
	// OwnDisks is a file system for each node, and Files is access to their data directories.
	OwnDisks Means = "own disks"
	Files    Means = "access to files"
)

// Link is the connection from one node to another, in one direction.
type Link struct{ From, To string }

// Part is a part of a node's data.
type Part string

// The parts.
const (
	// Log is the log of entries.
	Log Part = "log"
	// Table is a file with data that has left the log.
	Table Part = "table"
	// LogEnd is the end of the log, with the latest writes. It is damaged or cut off.
	LogEnd Part = "end of log"
)

// ErrNoPlace is returned by [Driver].Damage when a node has no data of the requested kind.
var ErrNoPlace = errors.New("there is nothing of it yet")
