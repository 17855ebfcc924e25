package partition

// Position identifies an entry of a partition's log by epoch and LSN. If two
// replicas have an entry at the same position, the entry and all entries before it
// are equal.
type Position struct {
	Epoch, LSN uint64
}

// Entry is one record of the log. An entry without data is a mark: the no-op that
// begins an epoch, or a point at which copies are compared. Every replica remembers
// the digest of its data at each mark.
type Entry struct {
	Epoch, LSN uint64
	Data       []byte
}

// MaxEntryBytes is the most data of an entry that the log, the connections and the copies of the
// engine can carry. Each application has its own limit, which must not be higher.
const MaxEntryBytes = 24 << 20

// Position returns the position of the entry.
func (e Entry) Position() Position { return Position{e.Epoch, e.LSN} }

// Member identifies one copy of the partition: the node, its disk, and the
// assignment of the partition to the node. Acknowledgements from another disk or an
// earlier assignment do not count for it.
type Member struct {
	Node, Store string
	Incarnation uint64
}

// View is the control plane's description of the partition.
type View struct {
	// Epoch is incremented with each new primary, Version with each change of the
	// partition.
	Epoch, Version uint64
	// Primary is the member that leads the epoch, or zero if there is none.
	Primary Member
	// Members are all assigned copies. InSync are the members that hold every
	// acknowledged write.
	Members, InSync []Member
	// Absent are the members whose node has no session. The primary treats them as
	// silent without waiting for a timeout. Absent may change while Version does
	// not.
	Absent []Member
	// Departing are the copies that have left InSync, and may still answer reads. They
	// need not be members any more. Departing may change while Version does not.
	Departing []Member
	// MinInSync is the minimum number of in-sync members. With fewer, nothing is
	// committed.
	MinInSync int
	// BranchEpoch is the epoch of the last [Branch] that the control plane has recorded.
	BranchEpoch uint64
	// Nodes is the size of the cluster.
	Nodes int
	// StoppedCleanly is set if the last process of this node was shut down cleanly, with a proven log that
	// has lost nothing since.
	StoppedCleanly bool
}

// State is what a replica must remember across a restart, in addition to its log.
type State struct {
	// Promise is the highest epoch that the replica has taken part in. The replica
	// rejects lower epochs, and does not lead this one after a restart.
	Promise uint64
	// Incarnation identifies the assignment under which the promise was given.
	Incarnation uint64
}

// Write is a change that the caller must write to disk. Writes are appended in the
// order in which they are returned. [Replica.Synced] reports that a write and all
// writes before it are on disk.
type Write struct {
	Seq uint64
	// State replaces the remembered state if HasState is set.
	State    State
	HasState bool
	// Reset empties the partition's log if HasReset is set. The next entry follows
	// this position.
	Reset    Position
	HasReset bool
	// Entries have consecutive LSNs. If the log already has an entry with the first
	// LSN, it is truncated there before the entries are appended.
	Entries []Entry
	// Commit is the commit LSN when the entries were appended. The log keeps it, so
	// that the replica knows it after a restart, see [Recovered].
	Commit uint64
}

// InSyncChange asks the control plane to replace the in-sync set. It only applies
// if the epoch and the version have not changed.
type InSyncChange struct {
	Epoch, Version uint64
	InSync         []Member
	// Branch, if set, is recorded together with the change.
	Branch *Branch
}

// Transfer asks the control plane to begin the next epoch with another member as
// the primary.
type Transfer struct {
	Epoch uint64
	To    Member
	// After, if not 0, is an epoch that the next one must exceed.
	After uint64
}

// Confirmed is the result of [Replica.Confirm].
type Confirmed struct {
	Ticket uint64
	// OK is true if the replica was the only primary at some time after the ticket
	// was issued.
	OK bool
}

// Output is the work that the caller must carry out, in any order unless a field
// says otherwise.
type Output struct {
	// Writes are to be written to the log in this order.
	Writes []Write
	// Messages may be sent at once. They may be lost, repeated or reordered.
	Messages []Message
	// Notices are messages that should be sent within a few milliseconds, at best
	// together with others. They may be lost too.
	Notices []Message
	// Ready are the peers for which [Replica.NextAppend] has a message.
	Ready []Member
	// Committed are the newly committed entries, in order.
	Committed []Entry
	// Confirmed are the results of finished confirmations.
	Confirmed []Confirmed
	// InSync, if set, is a proposal for the control plane. It is repeated until a
	// view shows its effect.
	InSync *InSyncChange
	// Transfer, if set, is a proposal for the control plane. It is repeated until a
	// view has a higher epoch.
	Transfer *Transfer
	// Verify are copies that the caller has to compare with the primary's.
	Verify []Verify
	// Refused are members whose copies differ from the primary's and must be
	// rebuilt. The list is repeated until a view shows that they have been assigned
	// again.
	Refused []Member
	// Lost is true if the disk lacks entries that this replica has acknowledged.
	// The control plane has to assign the copy again, outside of the in-sync set.
	// The report is repeated until a view shows that.
	Lost bool
	// Snapshot, if set, is the member from which the caller has to fetch a
	// snapshot. The caller reports the result with [Replica.SnapshotLoaded] or
	// [Replica.SnapshotFailed].
	Snapshot *Member
	// RoleChanged is true when Role or Epoch may have changed.
	RoleChanged bool
	// Fatal, if set, is a [ContradictionError].
	// The replica stops, and its store must not be trusted.
	Fatal error
}

// Role is the role of a replica in the protocol.
type Role uint8

// The roles. The package documentation shows the transitions.
const (
	Follower Role = iota
	Activating
	Surveying
	Recovering
	Serving
	Relinquished
)

func (r Role) String() string {
	return [...]string{"follower", "activating", "surveying", "recovering", "serving", "relinquished"}[r]
}
