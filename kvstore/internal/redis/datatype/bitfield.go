package datatype

import (
	"bytes"
	"math"
	"math/big"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// bitField is an integer within a string. Its highest bit comes first.
type bitField struct {
	signed bool
	// offset and width are in bits.
	offset, width int
}

var (
	errFieldType = arg.Refuse("Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
	errBitOffset = arg.Refuse("bit offset is not an integer or out of range")
)

// parseBitField parses the type and the offset of BITFIELD, such as "u8" and "16". The offset is in
// bits. After a #, it is in multiples of the field's width, so "u8 #2" is the same field.
func parseBitField(kind, offset []byte) (f bitField, err error) {
	maxWidth := 63
	f.signed = bytes.HasPrefix(kind, []byte("i"))
	if f.signed {
		maxWidth = 64
	} else if !bytes.HasPrefix(kind, []byte("u")) {
		return f, errFieldType
	}
	f.width, err = arg.Int(arg.BeforeNUL(kind[1:]))
	if err != nil || f.width < 1 || f.width > maxWidth {
		return f, errFieldType
	}

	number, inFields := bytes.CutPrefix(offset, []byte("#"))
	f.offset, err = arg.Int(number)
	if inFields {
		f.offset *= f.width
	}
	if err != nil || f.offset < 0 || f.offset >= 1<<32 {
		return f, errBitOffset
	}
	return f, nil
}

// wrap returns the number that the field would hold with the lowest bits of its argument, as many
// as it is wide. For example, 255 gives 255 for u8, and -1 for i8.
func (f bitField) wrap(bits uint64) int64 {
	unused := 64 - f.width
	if f.signed {
		return int64(bits<<unused) >> unused
	}
	return int64(bits << unused >> unused)
}

// get reads the field. Bits beyond the end of the string are 0.
func (f bitField) get(value []byte) int64 {
	var bits uint64
	for i := f.offset; i < f.offset+f.width; i++ {
		bits <<= 1
		if i/8 < len(value) && value[i/8]&(0x80>>(i%8)) != 0 {
			bits |= 1
		}
	}
	return f.wrap(bits)
}

func (f bitField) set(value []byte, n int64) {
	for i := f.offset + f.width - 1; i >= f.offset; i-- {
		mask := byte(0x80) >> (i % 8)
		value[i/8] &^= mask
		if n&1 != 0 {
			value[i/8] |= mask
		}
		n >>= 1
	}
}

// nearest returns n if the field can hold it, and otherwise the field's lowest or highest value, as
// OVERFLOW SAT does.
func (f bitField) nearest(n *big.Int) (_ int64, fits bool) {
	lowest := int64(0)
	highest := f.wrap(math.MaxUint64)
	if f.signed {
		lowest = f.wrap(1 << (f.width - 1))
		highest = ^lowest
	}
	switch {
	case n.Cmp(big.NewInt(lowest)) < 0:
		return lowest, false
	case n.Cmp(big.NewInt(highest)) > 0:
		return highest, false
	default:
		return n.Int64(), true
	}
}

// overflow says what happens to a number that does not fit into its field.
type overflow int

const (
	wraps overflow = iota
	saturates
	fails
)

func parseOverflow(word []byte) (overflow, error) {
	switch {
	case arg.Is(word, "WRAP"):
		return wraps, nil
	case arg.Is(word, "SAT"):
		return saturates, nil
	case arg.Is(word, "FAIL"):
		return fails, nil
	default:
		return 0, arg.Refuse("Invalid OVERFLOW type specified")
	}
}

// bitOperation is one subcommand of BITFIELD. GET has neither flag, SET has writes, and INCRBY has
// writes and adds.
type bitOperation struct {
	field        bitField
	writes, adds bool
	number       int64
	overflow     overflow
}

// apply runs the operation on a string, and changes that in place. If the operation writes, the
// caller has made the string long enough for the field.
func (o bitOperation) apply(value []byte) (_ reply, changed bool) {
	before := o.field.get(value)
	if !o.writes {
		return message.Number(before), false
	}
	exact := big.NewInt(o.number)
	wrapped := o.number
	if o.adds {
		exact.Add(exact, big.NewInt(before))
		wrapped += before
	} else if !o.field.signed {
		// For an unsigned field, Redis reads the number of SET as a uint64. So -1 is too large, not
		// too small, and OVERFLOW SAT stores the highest value.
		exact.SetUint64(uint64(o.number))
	}
	after, fits := o.field.nearest(exact)
	switch {
	case !fits && o.overflow == fails:
		return reply{}, false
	case o.overflow == wraps:
		after = o.field.wrap(uint64(wrapped))
	}
	o.field.set(value, after)
	if o.adds {
		return message.Number(after), after != before
	}
	return message.Number(before), after != before
}

// parseBitOperations parses the subcommands of BITFIELD. length is the number of bytes that the
// string needs for all their writes, or 0 if they only read.
func parseBitOperations(a args) (operations []bitOperation, length int, err error) {
	mode := wraps
	for len(a) > 0 {
		if len(a) > 1 && arg.Is(a[0], "OVERFLOW") {
			mode, err = parseOverflow(a[1])
			if err != nil {
				return nil, 0, err
			}
			a = a[2:]
			continue
		}
		var o bitOperation
		o, a, err = parseBitOperation(a)
		if err != nil {
			return nil, 0, err
		}
		o.overflow = mode
		operations = append(operations, o)
		if o.writes {
			length = max(length, (o.field.offset+o.field.width+7)/8)
		}
	}
	return operations, length, nil
}

// parseBitOperation parses GET type offset, or SET|INCRBY type offset number.
func parseBitOperation(a args) (o bitOperation, rest args, err error) {
	o.adds = arg.Is(a[0], "INCRBY")
	o.writes = o.adds || arg.Is(a[0], "SET")
	if o.writes && len(a) < 4 || !o.writes && (len(a) < 3 || !arg.Is(a[0], "GET")) {
		return o, nil, arg.ErrSyntax
	}
	o.field, err = parseBitField(a[1], a[2])
	if err != nil || !o.writes {
		return o, a[3:], err
	}
	o.number, err = arg.Integer(a[3])
	return o, a[4:], err
}

// BitField implements BITFIELD and BITFIELD_RO key [operation ...].
func BitField(tx *command.Tx, a args) (reply, error) {
	operations, length, err := parseBitOperations(a[2:])
	if err != nil {
		return reply{}, err
	}
	if length > 0 && nameOf(a) == "bitfield_ro" {
		return reply{}, arg.Refuse("BITFIELD_RO only supports the GET subcommand")
	}
	results := make([]reply, len(operations))
	err = tx.EditString(a[1], length, func(value []byte) (changed bool) {
		for i, operation := range operations {
			result, written := operation.apply(value)
			results[i] = result
			changed = changed || written
		}
		return changed
	})
	if err != nil {
		return reply{}, err
	}
	return message.List(results...), nil
}
