package nemesis

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Driver controls a cluster. For each of the [Means] that it supports, it also
// implements the interface in the comment of that constant.
type Driver interface {
	// Nodes returns the IDs of the nodes that belong to the cluster.
	Nodes() []string
	// Status returns the status of the cluster as a running node sees it.
	Status(ctx context.Context) (*client.Status, error)
	// AwaitInSync waits until all nodes run and every partition has all its
	// copies in sync.
	AwaitInSync(ctx context.Context) error
	// Diagnose describes the state of each node and what it waits for. It helps
	// people to find out why a cluster does not recover.
	Diagnose(ctx context.Context) string
	// Lacks returns why the driver does not support something, "" if it does.
	Lacks(Means) string
}

// Means is an ability of a driver that a fault needs.
type Means string

// The means.
const (
	// Killing needs a [Killer].
	Killing Means = "killing"
	// Pausing needs a [Pauser].
	Pausing Means = "pausing"
	// Cutting and Shaping need a [Network].
	Cutting Means = "cutting"
	Shaping Means = "shaping"
	// Isolating needs an [Isolator].
	Isolating Means = "isolating"
	// Joining needs [Members].
	Joining Means = "joining"
	// PowerCuts needs a [Power].
	PowerCuts Means = "power cuts"
	// Filling needs a [Space].
	Filling Means = "filling"
	// Breaking needs a [Breaker].
	Breaking Means = "breaking"
	// Delaying needs a [Delayer].
	Delaying Means = "delaying"
	// FailingTables needs [Tables].
	FailingTables Means = "failing tables"
	// Erasing needs [Data].
	Erasing Means = "erasing"
	// Damaging needs [Data].
	Damaging Means = "damaging"
	// Restoring needs [Data].
	Restoring Means = "restoring"
	// SettingClocks needs [Clocks].
	SettingClocks Means = "setting clocks"
)

// Killer kills, stops and starts nodes.
type Killer interface {
	// Kill kills the nodes at the same time without a clean shutdown, and returns
	// when their processes have ended.
	Kill(ctx context.Context, nodes ...string) error
	// Stop asks a node to stop, and returns when it has.
	Stop(ctx context.Context, node string) error
	// Start starts stopped nodes with the data that they have, and returns when
	// they are live.
	Start(ctx context.Context, nodes ...string) error
	// Running reports whether a node's process runs.
	Running(node string) bool
}

// Pauser pauses and resumes nodes.
type Pauser interface {
	Pause(nodes ...string) error
	Resume(nodes ...string) error
}

// Link is the connection from one node to another, in one direction.
type Link struct{ From, To string }

// Shape describes how a link delays, loses and reorders packets.
type Shape struct {
	// Delay is added to the travel time of each packet.
	Delay time.Duration
	// Loss and Reorder are shares of the packets, from 0 to 1. A reordered packet
	// overtakes those that are delayed.
	Loss, Reorder float64
}

// Network controls the links between nodes. Only ClosePorts affects clients.
type Network interface {
	// ClosePorts drops every packet to the ports of a node that other nodes use. The node's own
	// connections still work.
	ClosePorts(node string) error
	// Cut drops every packet on the links.
	Cut(links ...Link) error
	// Shape delays, loses or reorders packets on the links.
	Shape(s Shape, links ...Link) error
	// Mend ends the effects of the other methods, and returns how many packets they
	// affected.
	Mend() (met int64, err error)
}

// Isolator disconnects nodes from their network.
type Isolator interface {
	// Isolate cuts a node off from all other nodes and from all clients.
	Isolate(ctx context.Context, node string) error
	// Unite ends the isolation.
	Unite(ctx context.Context, node string) error
}

// Members adds and removes nodes.
type Members interface {
	// Join starts a node that does not belong to the cluster, and returns its ID.
	Join(ctx context.Context) (node string, err error)
	// Drain moves all copies off a node, and returns when the node is empty.
	Drain(ctx context.Context, node string) error
	// Undrain allows copies on the node again.
	Undrain(ctx context.Context, node string) error
	// Leave drains a node, removes it from the cluster and stops it.
	Leave(ctx context.Context, node string) error
}

// Power cuts the power of nodes, so that their disks lose data that was not
// synced.
type Power interface {
	// CutPower kills the nodes at the same time. Data that they have not synced
	// may be lost. Start starts them with the rest.
	CutPower(ctx context.Context, nodes ...string) error
}

// Space controls the free space on the disks of nodes.
type Space interface {
	// Fill fills the disk of a node, but leaves the given number of bytes free.
	Fill(node string, but int64) error
	// Free frees the space that Fill has taken.
	Free(node string) error
}

// Breaker makes disks fail.
type Breaker interface {
	// Break makes all further writes and syncs of a node's disk fail, and returns
	// when the node has stopped.
	Break(ctx context.Context, node string) error
	// Repair makes the disk work again, with the data that had been synced.
	Repair(ctx context.Context, node string) error
}

// Delayer makes disks slow.
type Delayer interface {
	// Delay delays each write and sync of a node's disk; 0 ends that. It returns how many
	// calls were delayed since the last Delay.
	Delay(node string, by time.Duration) (delayed int64, err error)
}

// Tables makes compactions fail.
type Tables interface {
	// FailTable writes keys until a primary compacts its tables, and keeps it from creating
	// one of the new ones. It starts the node again if that ends, and describes what
	// happened. It returns an error if one of the keys is lost.
	FailTable(ctx context.Context, node string) (what string, err error)
}

// Data changes the data of nodes. The nodes must not be running, except for
// Copy.
type Data interface {
	// Wipe removes all data of a node.
	Wipe(node string) error
	// Damage flips bits in data that was written, and describes where. If there is
	// no such data, it returns [ErrNoPlace].
	Damage(node string, part Part, random *rand.Rand) (where string, err error)
	// Copy copies all data of a node, as of one moment.
	Copy(node string) error
	// Restore replaces the data of a node by the copy that Copy has made.
	Restore(node string) error
}

// Part is a part of a node's data.
type Part string

// The parts.
const (
	// Log is the log of entries.
	Log Part = "log"
	// Table is a file with data that has left the log.
	Table Part = "table"
	// LogEnd is the end of the log, with the latest writes. It is damaged or cut
	// off.
	LogEnd Part = "end of log"
)

// Clocks sets the time of day of nodes.
type Clocks interface {
	// Jump moves the clock of a node forward, or back if by is negative.
	Jump(node string, by time.Duration) error
}
