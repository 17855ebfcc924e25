package bulk

import (
	"errors"
	"fmt"
)

// A damaged key must not cost a backup or an export the other keys. So their records include notes.
// A note has no data, and says what could not be read. Its writer reports it, and leaves it out.

// ErrDamagedKeys ends a command that has done its work for all data that could be read.
var ErrDamagedKeys = errors.New("the cluster has corrupted data")

// ErrPartial is returned for a backup or an export that lacks data, or may contain a part of a transaction.
var ErrPartial = errors.New("the data is incomplete")

// DamageAdvice tells the operator what to do about damaged keys.
const DamageAdvice = "start the nodes that are down, which may repair them; " +
	"then overwrite or delete the keys that stay corrupted"

// Note returns the text of a note, or "" if the record is none.
func (r Record) Note() string {
	if r.Piece == nil {
		return ""
	}
	return r.Piece.Note
}

// noteFor returns a note about the key of a record.
func noteFor(r Record, format string, args ...any) Record {
	text := fmt.Sprintf("key %v: ", r) + fmt.Sprintf(format, args...)
	return Record{Database: r.Database, Key: r.Key, Piece: &Piece{Note: text}}
}

// noteOfNode returns the note for an item with [kvwire.TypeDamaged].
func noteOfNode(r Record, partition int) Record {
	if r.Key != "" {
		return noteFor(r, "its value is damaged on the disk, and is left out")
	}
	text := fmt.Sprintf("partition-%d: its last copy has lost keys whose names are unknown, and other values may be outdated", partition)
	return Record{Piece: &Piece{Note: text}}
}
