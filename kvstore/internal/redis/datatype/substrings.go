package datatype

import (
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands that read or write a part of a string, such as APPEND, GETRANGE and
// SETBIT.

func strlen(tx *command.Tx, a args) (reply, error) {
	item := tx.Metadata(a[1])
	return message.Number(len(item.Data) + item.Unread), item.Need(a[1], valuetype.String)
}

// overwrite writes part into the string of a key from an offset on, as SETRANGE does, and replies with the
// new length. The string grows as needed. If offset is beyond its end, zeros fill the gap. part must not be
// empty.
func overwrite(tx *command.Tx, key []byte, offset int64, part []byte) (reply, error) {
	if offset > int64(tx.Limits().Value-len(part)) {
		return reply{}, tx.ErrGrown(uint64(offset) + uint64(len(part)))
	}
	var length int
	err := tx.EditString(key, int(offset)+len(part), func(value []byte) bool {
		copy(value[offset:], part)
		length = len(value)
		return true
	})
	return message.Number(length), err
}

func appendValue(tx *command.Tx, a args) (reply, error) {
	item, err := tx.InspectString(a[1])
	if err != nil {
		return reply{}, err
	}
	if len(a[2]) == 0 { // it still creates the key, and is a write
		tx.Edit(a[1], item.Data, item.Expires)
		return message.Number(len(item.Data)), nil
	}
	return overwrite(tx, a[1], int64(len(item.Data)), a[2])
}

func setRange(tx *command.Tx, a args) (reply, error) {
	offset, err := arg.Integer(a[2])
	switch {
	case err != nil:
		return reply{}, err
	case offset < 0:
		return reply{}, arg.Refuse("offset is out of range")
	case len(a[3]) == 0:
		return strlen(tx, a)
	}
	if _, err := tx.InspectString(a[1]); err != nil {
		return reply{}, err
	}
	return overwrite(tx, a[1], offset, a[3])
}

// parseRange parses the start and the end of a range as GETRANGE takes them: both are included, and
// negative numbers count from the end. It returns the bounds for slicing a value of this length. For
// example, 0 and -1 give 0 and length. to is -1 after an error, or if both ends are negative and in
// the wrong order.
func parseRange(start, end []byte, length int) (from, to int64, err error) {
	first, err := arg.Integer(start)
	if err != nil {
		return 0, -1, err
	}
	last, err := arg.Integer(end)
	if err != nil || last < first && first < 0 {
		return 0, -1, err
	}
	from, to = boundsWithin(first, last, int64(length))
	return from, to, nil
}

// boundsWithin is [parseRange] for ends that are numbers already, and a value of length n.
func boundsWithin(first, last, n int64) (from, to int64) {
	if first < 0 {
		first = max(0, first+n)
	}
	if last < 0 {
		last = max(0, last+n)
	}
	to = min(last, n-1) + 1
	return min(first, to), to
}

func getRange(tx *command.Tx, a args) (reply, error) {
	item := tx.Get(a[1])
	from, to, err := parseRange(a[2], a[3], len(item.Data))
	if err != nil {
		return reply{}, err
	}
	return message.Value(item.Data[from:max(0, to)]), item.Need(a[1], valuetype.String)
}

// bitAt parses the offset of a bit in GETBIT or SETBIT. It returns the index of the byte that has the
// bit, the bit's mask, and that byte of value, which is 0 beyond its end.
func bitAt(value, text []byte) (index int64, mask, b byte, err error) {
	offset, err := arg.Integer(text)
	if err != nil || offset < 0 || offset >= 1<<32 {
		return 0, 0, 0, errBitOffset
	}
	if offset/8 < int64(len(value)) {
		b = value[offset/8]
	}
	return offset / 8, 0x80 >> (offset % 8), b, nil
}

func getBit(tx *command.Tx, a args) (reply, error) {
	item, wrongType := tx.InspectString(a[1])
	_, mask, b, err := bitAt(item.Data, a[2])
	if err != nil {
		return reply{}, err
	}
	return message.Flag(b&mask != 0), wrongType
}

func setBit(tx *command.Tx, a args) (reply, error) {
	item, wrongType := tx.InspectString(a[1])
	index, mask, b, err := bitAt(item.Data, a[2])
	if err != nil {
		return reply{}, err
	}
	if string(a[3]) != "0" && string(a[3]) != "1" {
		return reply{}, arg.Refuse("bit is not an integer or out of range")
	}
	if wrongType != nil {
		return reply{}, wrongType
	}
	before := b&mask != 0
	after := string(a[3]) == "1"
	switch {
	case before != after:
		_, err = overwrite(tx, a[1], index, []byte{b ^ mask})
	case index >= int64(len(item.Data)): // the value grows even for a zero
		_, err = overwrite(tx, a[1], index, []byte{b})
	}
	return message.Flag(before), err
}

// bitCount implements BITCOUNT key [start end [BYTE | BIT]].
func bitCount(tx *command.Tx, a args) (reply, error) {
	item, err := tx.GetString(a[1])
	if err != nil {
		return reply{}, err
	}
	if !item.Found {
		return message.Number(0), nil
	}
	from, to, err := parseBitRange(a[2:], len(item.Data))
	if err != nil {
		return reply{}, err
	}
	return message.Number(countBits(item.Data, from, to)), nil
}

// parseBitRange is like [parseRange] for the options of BITCOUNT, and returns the bounds in bits.
// length is in bytes.
func parseBitRange(options args, length int) (from, to int64, err error) {
	switch {
	case len(options) == 0:
		return 0, 8 * int64(length), nil
	case len(options) == 1, len(options) > 3:
		return 0, 0, arg.ErrSyntax
	case len(options) == 3 && arg.Is(options[2], "BIT"):
		return parseRange(options[0], options[1], 8*length)
	}
	from, to, err = parseRange(options[0], options[1], length)
	// Like Redis, it does not look at the unit if the ends are negative and in the wrong order.
	if to >= 0 && len(options) == 3 && !arg.Is(options[2], "BYTE") {
		return 0, 0, arg.ErrSyntax
	}
	return 8 * from, 8 * to, err
}

// appendProof is for APPEND, which may leave the value as it is if there is nothing to append.
func appendProof(a args) command.Proof {
	if len(a[2]) == 0 {
		return command.NoProof(a)
	}
	return command.ProvedByAny(a)
}
