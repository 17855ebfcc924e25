package datatype

import (
	"crypto/subtle"
	"encoding/binary"
	"math/bits"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has BITOP and BITPOS, which use whole strings as arrays of bits. Bit 0 is the highest bit
// of the first byte. A string may have many megabytes, so both work on eight bytes at a time.

// bitOperator is an operator of BITOP.
type bitOperator int

const (
	bitAnd bitOperator = iota
	bitOr
	bitXor
	bitNot
)

var bitOperators = map[string]*bitOperator{"and": new(bitAnd), "or": new(bitOr), "xor": new(bitXor), "not": new(bitNot)}

// parseBitOperator parses the operator of a BITOP with this number of sources.
func parseBitOperator(word []byte, sources int) (bitOperator, error) {
	operator := command.Find(bitOperators, word)
	switch {
	case arg.Is(word, "DIFF"), arg.Is(word, "DIFF1"), arg.Is(word, "ANDOR"), arg.Is(word, "ONE"): // those of Redis 8.2
		return 0, arg.Unsupported("syntax error: BITOP has no %s on this server: use AND, OR, XOR and NOT", word)
	case operator == nil:
		return 0, arg.ErrSyntax
	case *operator == bitNot && sources != 1:
		return 0, arg.Refuse("BITOP NOT must be called with a single source key.")
	default:
		return *operator, nil
	}
}

// bitOp implements BITOP AND|OR|XOR|NOT destination key [key ...]. The result is as long as the longest
// source, and the shorter ones count as filled up with zeros.
func bitOp(tx *command.Tx, a args) (reply, error) {
	destination := a[2]
	operator, err := parseBitOperator(a[1], len(a[3:]))
	if err != nil {
		return reply{}, err
	}
	sources, length, err := bitSources(tx, operator, a[3:])
	if err != nil {
		return reply{}, err
	}
	if length > tx.Limits().Value {
		return reply{}, command.ErrValue(length, tx.Limits().Value)
	}

	exists := tx.Metadata(destination).Found
	switch {
	case length > 0:
		tx.Put(destination, operator.apply(sources, length), 0)
	case exists:
		tx.Delete(destination)
	}
	return message.Number(length), nil
}

// bitSources returns the strings that a BITOP must combine, and the length of the longest source.
//
// It returns no string twice, so that the limit on the bytes that a request reads also limits the work.
// A key that is named again changes nothing for AND and OR, and cancels itself out for XOR.
func bitSources(tx *command.Tx, operator bitOperator, keys args) (sources [][]byte, length int, err error) {
	counts := make(map[string]bool)
	for _, key := range keys {
		cancels := operator == bitXor && counts[string(key)]
		counts[string(key)] = !cancels
	}
	for _, key := range keys {
		item, err := tx.GetString(key)
		if err != nil {
			return nil, 0, err
		}
		length = max(length, len(item.Data))
		if counts[string(key)] {
			sources = append(sources, item.Data)
			delete(counts, string(key))
		}
	}
	return sources, length, nil
}

// apply returns the result of the operator, which has this length. No source is longer.
func (o bitOperator) apply(sources [][]byte, length int) []byte {
	result := make([]byte, length)
	if len(sources) == 0 {
		return result
	}
	copy(result, sources[0])
	switch o {
	case bitAnd:
		common := result[:len(sources[0])] // the part that all sources have; the rest is zero
		for _, source := range sources[1:] {
			shared := min(len(common), len(source))
			clear(common[shared:])
			common = common[:shared]
			combineWords(common, source[:shared], func(a, b uint64) uint64 { return a & b })
		}
	case bitOr:
		for _, source := range sources[1:] {
			combineWords(result, source, func(a, b uint64) uint64 { return a | b })
		}
	case bitXor:
		for _, source := range sources[1:] {
			subtle.XORBytes(result, result, source)
		}
	case bitNot:
		combineWords(result, result, func(a, _ uint64) uint64 { return ^a })
	}
	return result
}

// combineWords replaces the first len(source) bytes of dst with their combination with source. combine
// must treat each bit alone.
func combineWords(dst, source []byte, combine func(a, b uint64) uint64) {
	order := binary.LittleEndian
	for len(source) >= 8 {
		order.PutUint64(dst, combine(order.Uint64(dst), order.Uint64(source)))
		dst = dst[8:]
		source = source[8:]
	}
	for i, b := range source {
		dst[i] = byte(combine(uint64(dst[i]), uint64(b)))
	}
}

// bitPos implements BITPOS key bit [start [end [BYTE | BIT]]].
func bitPos(tx *command.Tx, a args) (reply, error) {
	bit, err := arg.Integer(a[2])
	if err != nil {
		return reply{}, err
	}
	if bit != 0 && bit != 1 {
		return reply{}, arg.Refuse("The bit argument must be 1 or 0.")
	}
	item, err := tx.GetString(a[1])
	switch {
	case err != nil:
		return reply{}, err
	case !item.Found && bit == 1:
		return message.Number(-1), nil
	case !item.Found:
		return message.Number(0), nil
	}

	options := a[3:]
	from, to, err := parseSearchRange(options, len(item.Data))
	if err != nil {
		return reply{}, err
	}
	position := findBit(item.Data, bit == 1, from, to)
	// Without an end, zeros follow the string, so a search for 0 finds the first of these.
	endsInZeros := len(options) < 2 && from < to
	if position < 0 && bit == 0 && endsInZeros {
		position = to
	}
	return message.Number(position), nil
}

// parseSearchRange parses the options of BITPOS for a string with this many bytes. It returns the first
// bit of the range, and the one after its last.
func parseSearchRange(options args, length int) (from, to int64, err error) {
	first, last := int64(0), int64(-1)
	unitBits := int64(8)
	if len(options) > 3 {
		return 0, 0, arg.ErrSyntax
	}
	// The checks are in the order of Redis, which decides the error if several arguments are wrong.
	if len(options) > 0 {
		if first, err = arg.Integer(options[0]); err != nil {
			return 0, 0, err
		}
	}
	switch {
	case len(options) < 3, arg.Is(options[2], "BYTE"):
	case arg.Is(options[2], "BIT"):
		unitBits = 1
	default:
		return 0, 0, arg.ErrSyntax
	}
	if len(options) > 1 {
		if last, err = arg.Integer(options[1]); err != nil {
			return 0, 0, err
		}
	}
	from, to = boundsWithin(first, last, 8*int64(length)/unitBits)
	return from * unitBits, to * unitBits, nil
}

// findBit returns the position of the first 1, or of the first 0, among the bits from one position up to
// before another. It returns -1 if there is none.
func findBit(value []byte, one bool, from, to int64) int64 {
	var flip uint64 // turns the bits that are looked for into ones
	if !one {
		flip = ^flip
	}
	for start := from &^ 7; start < to; start += 64 {
		word := wordAt(value, start/8) ^ flip
		if start < from {
			word &= ^uint64(0) >> (from - start)
		}
		if word == 0 {
			continue
		}
		if position := start + int64(bits.LeadingZeros64(word)); position < to {
			return position
		}
	}
	return -1
}

// countBits returns the number of ones among the bits from one position up to before another.
func countBits(value []byte, from, to int64) (count int) {
	for start := from &^ 7; start < to; start += 64 {
		word := wordAt(value, start/8)
		if start < from {
			word &= ^uint64(0) >> (from - start)
		}
		if beyond := start + 64 - to; beyond > 0 {
			word >>= beyond
		}
		count += bits.OnesCount64(word)
	}
	return count
}

// wordAt returns the eight bytes from an index on, with the first as the highest. Zeros follow the value.
func wordAt(value []byte, index int64) uint64 {
	rest := value[index:]
	if len(rest) >= 8 {
		return binary.BigEndian.Uint64(rest)
	}
	var padded [8]byte
	copy(padded[:], rest)
	return binary.BigEndian.Uint64(padded[:])
}
