package command

import (
	"bytes"
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/message"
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
	if !tx.Head(a[1]).Found {
		return message.Word("none"), nil
	}
	return message.Word("string"), nil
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

// duplicate gives a key the value and expiry of another one, and reports whether it did.
func (tx *Tx) duplicate(from, to []byte, replace bool) bool {
	if !tx.Head(from).Found || bytes.Equal(from, to) || !replace && tx.Head(to).Found {
		return false
	}
	item := tx.Get(from)
	tx.Put(to, item.Data, item.Expires)
	return true
}

func (tx *Tx) move(from, to []byte, replace bool) (moved bool, err error) {
	if !tx.Head(from).Found {
		return false, refuse("no such key")
	}
	if moved = tx.duplicate(from, to, replace); moved {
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

// copyKey implements COPY source destination [DB 0] [REPLACE].
func copyKey(tx *Tx, a args) (reply, error) {
	replace := false
	for rest := a[3:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case Is(rest[0], "REPLACE"):
			replace = true
		case Is(rest[0], "DB") && len(rest) > 1:
			rest = rest[1:]
			if err := CheckDatabase(rest[0], "DB index is out of range"); err != nil {
				return reply{}, err
			}
		default:
			return reply{}, ErrSyntax
		}
	}
	if bytes.Equal(a[1], a[2]) {
		return reply{}, refuse("source and destination objects are the same")
	}
	return message.Flag(tx.duplicate(a[1], a[2], replace)), nil
}

// CheckDatabase returns an error unless the argument is 0. other is the message for another database.
func CheckDatabase(arg []byte, other string) error {
	db, err := Integer(arg)
	if db != int64(int32(db)) {
		return refuse("value is out of range, value must between %d and %d", math.MinInt32, math.MaxInt32)
	} else if db != 0 {
		return refuse("%s", other)
	}
	return err
}

// stamp returns a word that changes with each write of the key.
func (tx *Tx) stamp(key []byte) string {
	// A write that is already in the log would not end the absence.
	tx.latest = true
	e := tx.entry(userSpace, key)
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
