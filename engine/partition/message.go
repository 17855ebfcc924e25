package partition

// Kind is the kind of a [Message].
type Kind uint8

// The kinds of messages.
const (
	// Append carries entries from the primary, or only its commit LSN. The answer
	// is an AppendReply.
	Append Kind = iota + 1
	AppendReply
	// Confirm asks whether the replica has seen no epoch above the sender's. The
	// answer is a ConfirmReply.
	Confirm
	ConfirmReply
	// Behind tells a replica that the primary no longer has the entries that the
	// replica lacks. The replica has to fetch a snapshot.
	Behind
	// Committed tells an in-sync replica the primary's commit LSN. It has no answer.
	Committed
	// Backlog and Credit are the flow control of a learner that catches up from the log. The caller
	// of the replica sends and handles them.
	Backlog
	Credit
)

// Status is the result in an answer.
type Status uint8

const (
	// OK accepts the request: the entries through Durable are on disk, or the epoch
	// is confirmed.
	OK Status = iota
	// Stale rejects a request because the replica knows a higher epoch, which is in
	// Epoch.
	Stale
	// Mismatch rejects an Append because the replica's log does not have the entry
	// Prev. Hint is the highest position at which the two logs may agree.
	Mismatch
	// NotMember rejects a request because the replica is not the addressed member,
	// or is not ready to be, or is about to replace its copy. It only proves that
	// the replica is reachable.
	NotMember
	// Received is the early acknowledgement for an Append that asks for one: the entries through
	// Durable are in memory. The answer follows later.
	Received
)

// Message is a request or an answer between two replicas of the same partition.
type Message struct {
	Kind     Kind
	Status   Status
	From, To Member
	// Epoch is the primary's epoch. In a Stale answer it is the higher epoch that
	// the replica knows.
	Epoch uint64
	// Prev is the position before Entries. A Mismatch repeats the Prev of the
	// request.
	Prev    Position
	Entries []Entry
	// Commit is the sender's commit LSN, in an Append and in its answer.
	Commit uint64
	// Durable in an answer is the LSN through which the replica's log is on disk
	// and equals the log of the primary of Epoch. In an Append it is the LSN
	// through which the primary relies on the replica's log. A replica whose log
	// ends earlier has lost entries.
	Durable uint64
	// Hint in a Mismatch is the highest position at which the logs may agree. In a
	// ConfirmReply or an Append it is the end of the sender's log.
	Hint Position
	// Round numbers confirmations within an epoch. See also [Message.AsksEarlyAck].
	Round uint64
}
