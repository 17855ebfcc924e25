package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// These commands work on keys, whatever their values are.

func exists(tx *Tx, a args) (reply, error) {
	found := 0
	for _, key := range a[1:] {
		if tx.Head(key).Found {
			found++
		}
	}
	return message.Number(found), nil
}

func typeOf(tx *Tx, a args) (reply, error) {
	item := tx.Head(a[1])
	if !item.Found {
		return message.Word("none"), nil
	}
	return message.Word(item.Type.String()), nil
}

func del(tx *Tx, a args) (reply, error) {
	deleted := 0
	for _, key := range a[1:] {
		if tx.Head(key).Found {
			tx.Delete(key)
			deleted++
		}
	}
	return message.Number(deleted), nil
}

func (tx *Tx) move(from, to []byte, replace bool) (moved bool, err error) {
	if !tx.Head(from).Found {
		return false, refuse("no such key")
	}
	moved = tx.duplicate(from, tx.space, to, replace)
	if moved {
		tx.Delete(from)
	}
	return moved, nil
}

func rename(tx *Tx, a args) (reply, error) {
	_, err := tx.move(a[1], a[2], true)
	return message.OK, err
}

func renameNX(tx *Tx, a args) (reply, error) {
	moved, err := tx.move(a[1], a[2], false)
	return message.Flag(moved), err
}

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

// owner implements [Owner] and [Serial], which have had their effect before the evaluation.
func owner(*Tx, args) (reply, error) { return message.OK, nil }
