package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands that work on keys of any type, such as EXISTS, DEL and RENAME.

func exists(tx *Tx, a args) (reply, error) {
	found := 0
	for _, key := range a[1:] {
		if tx.Metadata(key).Found {
			found++
		}
	}
	return message.Number(found), nil
}

func typeOf(tx *Tx, a args) (reply, error) {
	item := tx.Metadata(a[1])
	if !item.Found {
		return message.Word("none"), nil
	}
	return message.Word(item.Type.String()), nil
}

func del(tx *Tx, a args) (reply, error) {
	deleted := 0
	for _, key := range a[1:] {
		if tx.Metadata(key).Found {
			tx.Delete(key)
			deleted++
		}
	}
	return message.Number(deleted), nil
}

func (tx *Tx) move(from, to []byte, replace bool) (moved bool, err error) {
	if !tx.Metadata(from).Found {
		return false, reject("no such key")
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
