package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The internal commands behind WATCH. The primary keeps no list of watchers. Instead, WATCH asks for a
// stamp of each key, and EXEC checks that the stamps are still the same.
const (
	// Stamp takes keys, and replies with a stamp for each: a string that changes whenever the key is
	// written. It is the version of the value, such as "1.7", or comes from [Source.Absence] if the
	// key does not exist.
	Stamp = "watch.stamp"
	// Unchanged takes pairs of a key and its earlier [Stamp]. It fails with [api.ErrConditionFailed]
	// if a stamp differs now. EXEC puts it before the client's commands, so these run only if no
	// watched key was written.
	Unchanged = "watch.unchanged"
	// Owner lets its request write keys that the same client has reserved. After several failed EXECs
	// in a row, WATCH reserves its keys under a random name, which makes other writers wait. The next
	// EXEC must not wait itself, so it includes Owner with that name as the argument.
	//
	// The reservation gets the name from its request ID, as the Client with the Seq 0. EXEC has no
	// request ID in which it could pass the name: see [Request.Owner].
	Owner = "watch.owner"
)

// stamp returns a string that changes with each write of the key: see [Stamp].
func (tx *Tx) stamp(key []byte) string {
	// Read with the writes that are not committed yet. Otherwise a key whose SET is in the log but not
	// committed would appear absent. The stamp of an absent key only changes when a SET is appended, so
	// it would not reveal that earlier SET.
	tx.latest = true
	e := tx.entry(tx.space, key)
	if item := tx.read(e, false); item.Found {
		return Version(item.Version)
	}
	return tx.absence(e)
}

func stamp(tx *Tx, a args) (reply, error) {
	stamps := make([]reply, len(a)-1)
	for i, key := range a[1:] {
		stamps[i] = message.Value(tx.stamp(key))
	}
	return message.List(stamps...), nil
}

func unchanged(tx *Tx, a args) (reply, error) {
	for i := 1; i+1 < len(a); i += 2 {
		if tx.stamp(a[i]) != string(a[i+1]) {
			return reply{}, api.ErrConditionFailed
		}
	}
	return message.OK, nil
}

// replyOK implements [Owner] and [Serial]. They only mark their request, which [Request.Parse] has
// noted, so nothing is left to do when they run.
func replyOK(*Tx, args) (reply, error) { return message.OK, nil }
