package command

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// This file lets commands use keys of other partitions as if they were local. The coordinator partition
// evaluates all commands of a transaction. For example, "RENAME a b" has a in partition 3, and its
// coordinator is partition 7, which has b:
//
//  1. [Group.Wants] says that the command may read all of a and b.
//  2. The primary of partition 3 locks a, and runs a [Fetch]. It responds with the [State] of a.
//  3. Package txn passes that to [Group.Plan] as a [Remote].
//  4. The command runs in partition 7. [Tx.load] takes a from its Remote, and b from the [Source].
//  5. The effects are "b has the value" and "a is deleted". Package txn commits both, and sends the
//     second to partition 3.

// Remote is a key whose state was fetched from its primary before the evaluation of a [Group]. Usually
// it is in another partition than the one that evaluates the group. A key of that partition itself is
// a Remote too, if the transaction has locked it like those of the others.
type Remote struct {
	Partition uint32
	// Version is the position of the intent: the entry in the log of Partition that has locked the
	// key. The transaction's last write of the key gets it as its version. So the client can be told
	// the version before that partition has stored the value. It is zero in a read without locks.
	Version partition.Position
	// DayOffset is the [Time.DayOffset] of the key's primary, which converts the key's expiry to Unix
	// time. It is nil if that primary has not sent it.
	DayOffset *int64
	// States has the fetched state of the key in each database in which the group uses it. That is
	// usually one. MOVE, for example, uses two.
	States []*State
	// Pages fetches further pages if the key has a large collection. It is nil if the key is in the
	// partition that evaluates the group, whose pages are read directly.
	Pages RemotePages
}

// RemotePages reads the pages of collections in other partitions. Only the head of a collection, the
// root of its tree, is fetched before the evaluation. Which other nodes of the tree a command needs
// shows only while it runs.
type RemotePages interface {
	// Page returns the data of one page of the collection whose fetched state is head, or nil if there
	// is no such page. hint says what the command looks for, so that the pages it needs next can come
	// in the same response.
	Page(partition uint32, head *State, id collection.PageID, hint *collection.Hint) ([]byte, error)
}

// state returns what was fetched of a key before the evaluation, or nil if the key is no [Remote] and
// must be read from the source. If a key of this name was fetched, but only in other databases, the
// result is an empty [State]. Its depth is [Blind], so [Tx.load] does not read the key.
func (tx *Tx) state(e *entry) *State {
	remote := tx.remoteOf(e)
	if remote == nil {
		return nil
	}
	for _, s := range remote.States {
		if s.Key[0] == e.key[0] {
			return s
		}
	}
	return &State{}
}

// remoteOf returns the [Remote] of a key, or nil if the key was not fetched before the evaluation.
func (tx *Tx) remoteOf(e *entry) *Remote {
	remotes := tx.remotes()
	if remotes == nil {
		return nil
	}
	_, name, _ := SplitKey(e.key)
	return remotes[string(name)]
}

// loadInTransaction is [Tx.load] in a [transaction]. It takes a key from its [Remote] if it has one. It
// returns an error if a command reads more of that than was fetched, which means that its [Spec.Reads]
// is wrong.
func (tx *Tx) loadInTransaction(e *entry, withValue bool) (Item, error) {
	s := tx.state(e)
	switch {
	case s == nil:
		return tx.loadLocal(e, withValue)
	case s.Depth == Blind, s.Depth == Metadata && withValue:
		return Item{}, fmt.Errorf("the command reads more of %q than was fetched", e.key[1:])
	case s.Skipped && withValue:
		tx.rejection = tx.errLoaded()
		return Item{}, nil
	case s.Unread > 0 && withValue:
		return Item{}, errValueLost(e.key)
	default:
		return s.Item, nil
	}
}

// absence returns the stamp that WATCH keeps for a key that does not exist: see [Source.Absence]. For
// a key of another partition, that has come with its fetched state.
func (tx *Tx) absence(e *entry) string {
	if tx.host.OnFollowers { // only the primary numbers the periods in which a key is absent
		tx.fail(ErrNeedsPrimary)
		return ""
	}
	if s := tx.state(e); s != nil {
		return s.Absence
	}
	return tx.source.Absence(e.key)
}
