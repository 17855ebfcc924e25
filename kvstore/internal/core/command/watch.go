package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The commands behind WATCH. Stamp replies with a word for the state of each key. Unchanged takes
// pairs of a key and its word, and fails with [api.ErrConditionFailed] if a key was written since.
// Owner takes the client of a request ID with the number 0, and lets its request use the reservations
// of that ID.
const (
	Stamp     = "watch.stamp"
	Unchanged = "watch.unchanged"
	Owner     = "watch.owner"
)

// stamp returns a word that changes with each write of the key.
func (tx *Tx) stamp(key []byte) string {
	// A write that is already in the log would not end the absence.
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

// replyOK implements [Owner] and [Serial], which have had their effect before the evaluation.
func replyOK(*Tx, args) (reply, error) { return message.OK, nil }
